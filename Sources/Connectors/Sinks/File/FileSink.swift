package import Model
package import Uploads
import Threads

/// Appends each batch as one line of JSON to a file. A thread of its own writes the file, and a batch is accepted only
/// after a sync.
///
/// A full file is renamed to `PATH.1`, `PATH.2`, and so on. If a sync fails, the batch may be in the file twice.
/// Readers remove duplicates by (node, log, offset), as for every sink.
package final class FileSink: Sink {
    private let writer: Result<Writer, ThreadError>
    private let layout: BatchLayout

    /// - Parameters:
    ///   - path: A file, or a directory in which `readings.jsonl` is created.
    ///   - rotateAt: The maximum size of a file, unless a single batch is larger.
    ///   - keptFiles: The number of renamed files to keep. With `nil`, their reader decides when to delete them.
    package init(
        path: String, rotateAt: ByteCount = .mebibytes(64), keptFiles: Int? = nil, layout: BatchLayout = .json
    ) {
        self.layout = layout
        writer = Result { () throws(ThreadError) in
            Writer(
                LineFile(path: path, rotateAt: rotateAt.rawValue, keptFiles: keptFiles),
                on: try ThreadExecutor(name: "covey-file"))
        }
    }

    package func send(_ batch: NativeBatch) async -> SendOutcome {
        switch writer {
        case .success(let writer): await writer.append(layout.encode(batch))
        case .failure(let error): .unavailable(reason: "the file cannot be written: \(error)", retryAfter: nil)
        }
    }

    /// Waits for running sends and closes the file. Later sends are `unavailable`.
    package func close() async {
        if case .success(let writer) = writer { await writer.close() }
    }
}

/// Writes the file on a thread that may block. The upload machine limits the number of waiting batches.
private actor Writer {
    private let executor: ThreadExecutor
    private var file: LineFile
    private var isClosed = false

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init(_ file: consuming LineFile, on executor: ThreadExecutor) {
        self.executor = executor
        self.file = file
    }

    deinit {
        executor.retire()
    }

    func append(_ line: [UInt8]) -> SendOutcome {
        if isClosed { return .unavailable(reason: "the file is closed", retryAfter: nil) }
        do throws(FileFailure) {
            try file.append(line)
            return .accepted
        } catch {
            return .unavailable(reason: error.message, retryAfter: nil)
        }
    }

    func close() {
        isClosed = true
        file.close()
    }
}
