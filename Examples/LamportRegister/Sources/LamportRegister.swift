import SharedState

/// A consistency model in which the write with the highest Lamport timestamp wins.
struct LamportRegister: ConsistencyModel {
    /// The planted bug: the clock begins at zero after a restart.
    var forgetsClock = false

    let name = "lamport"
    var clock: UInt64 = 0
    var writes: [BucketKey: Write] = [:]

    var entries: [StateEntry] { writes.keys.sorted().compactMap { writes[$0]?.entry } }

    mutating func start(from records: [BucketKey: [UInt8]], in context: inout ReplicaContext) throws {
        writes = try records.mapValues(Write.init(bytes:))
        if !forgetsClock { clock = writes.values.map(\.time).max() ?? 0 }
    }

    mutating func handle(_ request: StateRequest, id: RequestID, in context: inout ReplicaContext) {
        switch (request.operation, request.condition) {
        case (.get, nil): break
        case (.put(let text), nil): write(text, to: request.key, in: &context)
        case (.delete, nil): write(nil, to: request.key, in: &context)
        default: return context.respond(to: id, with: .failure(StateError(.invalid, "only get, put and delete")))
        }
        // The replica holds this answer back until the write is durable.
        context.respond(to: id, with: .success(StateResponse(writes[request.key]?.entry)))
    }

    mutating func receive(_ message: [UInt8], from peer: String, in context: inout ReplicaContext) throws {
        merge(try Write(bytes: message), in: &context)
    }

    /// Messages get lost, so all are repeated. Sorted, as one seed must always give the same history.
    mutating func tick(in context: inout ReplicaContext) {
        for write in writes.values.sorted(by: { $0.key < $1.key }) { context.broadcast(write.bytes) }
        context.wake(at: context.now + .seconds(2))
    }

    private mutating func write(_ text: String?, to key: BucketKey, in context: inout ReplicaContext) {
        let write = Write(key: key, time: clock + 1, run: context.run, text: text)
        merge(write, in: &context)
        context.broadcast(write.bytes)
    }

    private mutating func merge(_ write: Write, in context: inout ReplicaContext) {
        clock = max(clock, write.time)
        if let known = writes[write.key], (known.time, known.run) >= (write.time, write.run) { return }
        writes[write.key] = write
        context.write(write.bytes, for: write.key)
        context.changed(write.key, to: write.entry)
    }
}

/// A message, and also a record.
struct Write {
    let key: BucketKey
    let time: UInt64
    /// Decides between equal times.
    let run: UInt64
    /// `nil` for a deletion.
    let text: String?

    var entry: StateEntry? { text.map { StateEntry(key: key, value: .text($0), revision: "\(time)-\(run)") } }
    var bytes: [UInt8] { Array(("\(key)\n\(time)\n\(run)" + (text.map { "\n" + $0 } ?? "")).utf8) }
}

extension Write {
    init(bytes: [UInt8]) throws {
        let fields = String(decoding: bytes, as: UTF8.self).split(
            separator: "\n", maxSplits: 3, omittingEmptySubsequences: false
        ).map(String.init)
        guard fields.count >= 3, let time = UInt64(fields[1]), let run = UInt64(fields[2]) else {
            throw StateError(.invalid, "not a write")
        }
        self.init(key: BucketKey(fields[0]), time: time, run: run, text: fields.dropFirst(3).first)
    }
}
