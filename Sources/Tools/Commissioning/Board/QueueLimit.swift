/// How much mosquitto keeps for an absent gateway. A message takes about 520 bytes of memory besides its payload, so
/// both limits together are a sixth of the board's memory.
struct QueueLimit {
    /// That of a board with 512 MiB.
    static let usual = QueueLimit(memory: 512 << 20)
    static let smallest = QueueLimit(memory: 0)

    /// It repeats the values, which tells Covey's lines from those that a person has changed.
    private static let heading = "# Covey fits these limits to the board's memory, unless you set your own:"
    private static let lineOfEarlierVersions = "max_queued_messages 0"

    let messages: Int
    /// Of the payloads.
    let bytes: Int

    /// - Parameter memory: In bytes. It is rounded up, as each kernel keeps another part for itself.
    init(memory: Int) {
        let units = [1, 2, 4, 8].first { memory <= $0 * (256 << 20) } ?? 16
        messages = units * 50_000
        bytes = units * (16 << 20)
    }

    /// The peers store what a site's broker queues for a dead board, so a longer queue would only wear the card.
    var inSite: QueueLimit { messages < Self.usual.messages ? self : .usual }

    /// Puts the limits into one of Covey's files, in place of those that Covey has written before.
    ///
    /// - Parameter others: The settings of all other files.
    func applied(to text: String, others: MosquittoSettings) -> String {
        var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        if lines.last == "" { lines.removeLast() }
        var place = lines.endIndex
        if let index = lines.firstIndex(where: { $0.hasPrefix(Self.heading) }) {
            let written = lines.remove(at: index).dropFirst(Self.heading.count).split(separator: ",")
            lines = Array(lines[..<index]) + lines[index...].filter { !written.contains(" \($0)") }
            place = index
        } else if let index = lines.firstIndex(of: Self.lineOfEarlierVersions) {
            lines.remove(at: index)
            place = index
        }
        let rest = MosquittoSettings(lines.joined(separator: "\n"))
        func isFree(_ key: String) -> Bool { rest[key] == nil && others[key] == nil }
        var limits: [String] = []
        if isFree("max_queued_messages") {
            limits.append("max_queued_messages \(messages)")
            if isFree("max_queued_bytes") { limits.append("max_queued_bytes \(bytes)") }
        }
        lines.insert(contentsOf: [Self.heading + limits.map { " " + $0 }.joined(separator: ",")] + limits, at: place)
        return lines.map { $0 + "\n" }.joined()
    }
}
