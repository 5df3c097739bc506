import Foundation

/// Prints a line at once, also into a file.
func log(_ line: String) { FileHandle.standardOutput.write(Data((line + "\n").utf8)) }

/// The lines of the standard input. Reading blocks, so it has a thread of its own.
func inputLines() -> AsyncStream<String> {
    AsyncStream { lines in
        Thread.detachNewThread {
            while let line = readLine() { lines.yield(line) }
            lines.finish()
        }
    }
}

/// Returns after Ctrl-C or SIGTERM, or when the task is cancelled.
func waitForTermination() async {
    let (signals, continuation) = AsyncStream.makeStream(of: Void.self)
    let sources = [SIGINT, SIGTERM].map { number in
        signal(number, SIG_IGN)
        let source = DispatchSource.makeSignalSource(signal: number)
        source.setEventHandler { continuation.finish() }
        source.activate()
        return source
    }
    for await _ in signals {}
    for source in sources { source.cancel() }
}
