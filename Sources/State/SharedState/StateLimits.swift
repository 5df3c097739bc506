/// The limits of one bucket. Buckets are small, because replicas that lag or rejoin get a whole bucket in one message.
public enum StateLimits {
    /// Bytes of a key: it must fit a topic and a table column.
    public static let keyBytes = 160
    /// Bytes of a value, or of an element of a set. Enough for a calibration table.
    public static let valueBytes = 4096
    /// Bytes of all keys and values, with ``entryOverhead`` for each value and element.
    public static let bucketBytes = 256 << 10
    /// Bytes that a value costs besides its key and text.
    public static let entryOverhead = 192
    /// Requests that wait at one replica.
    public static let requests = 256
    /// Every request is answered within this time.
    public static let requestTime = Duration.seconds(5)
    /// Voters of a linearizable bucket. Each write is synced by all of them.
    public static let voters = 7

    static func size(_ key: BucketKey, _ value: String?) -> Int {
        value.map { key.byteCount + $0.utf8.count + entryOverhead } ?? 0
    }

    static let full = StateError(
        .limit, "the bucket is full (\(bucketBytes >> 10) KiB): delete keys, or use another bucket")

    static func check(_ request: StateRequest) throws(StateError) {
        switch request.operation {
        case .list, .addVoter, .removeVoter: return
        case .get, .delete, .add: break
        case .put(let text), .insert(let text), .remove(let text):
            guard text.utf8.count <= valueBytes else {
                throw StateError(.limit, "the value has \(text.utf8.count) bytes; the limit is \(valueBytes)")
            }
        }
        guard (1...keyBytes).contains(request.key.byteCount) else {
            throw StateError(.invalid, "a key must have 1 to \(keyBytes) bytes, not \(request.key.byteCount)")
        }
        // MQTT allows none of these in a topic.
        let isRefused = request.key.description.unicodeScalars.contains {
            $0.value < 0x20 || (0x7F...0x9F).contains($0.value) || $0 == "+" || $0 == "#"
                || $0.properties.isNoncharacterCodePoint
        }
        if isRefused { throw StateError(.invalid, "a key must not contain control characters, '+' or '#'") }
    }
}
