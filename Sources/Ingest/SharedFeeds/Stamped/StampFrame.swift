// Pure.
import Environment
import LogFormat
import Model

/// What one gateway tells another about stamped messages. A long statement takes several frames.
///
/// | field | form |
/// |---|---|
/// | sender | 8 bytes: random for each process and broker |
/// | sequence | varint: counts the frames to this recipient |
/// | flags | bit 0: begins the whole set; bit 1: asks for the whole set; bit 2: ends a statement |
/// | count, pages | varint; each a byte for its ``Content``, and a blob with the page |
/// | request, answer | only with bit 2: varint each, 0 for none |
/// | work age, commit window | only with bit 2: varint each, in milliseconds |
/// | more | ignored: fields of later versions |
struct StampFrame: Sendable {
    enum Content: UInt8, Sendable {
        /// Durable somewhere.
        case stored
        /// The sender is making them durable.
        case open
        /// The sender has asked whether it may process them.
        case wanted
        /// A page of the sender's ``RouteHistory/lineages``. All of them are in the first frame of a statement.
        case routes
    }

    struct End: Sendable {
        /// The number of the sender's request that the recipient has yet to answer.
        var request: UInt64?
        /// The number of the request that this statement answers.
        var answer: UInt64?
        /// For how long the sender has had the oldest of its open or wanted messages.
        var workAge = Duration.zero
        var commitWindow = Duration.zero
    }

    let sender: UInt64
    let sequence: UInt64
    var beginsWholeSet = false
    var asksForWholeSet = false
    var pages: [(content: Content, bytes: [UInt8])] = []
    var end: End?

    /// 33 KiB, well below the limit of the cluster's frames.
    static let pageLimit = 32
    /// An hour in milliseconds.
    private static let longest: UInt64 = 3_600_000

    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(fixed: sender)
        bytes.append(varint: sequence)
        bytes.append([beginsWholeSet, asksForWholeSet, end != nil].reversed().reduce(0) { $0 << 1 | ($1 ? 1 : 0) })
        bytes.append(varint: UInt64(pages.count))
        for page in pages {
            bytes.append(page.content.rawValue)
            bytes.append(blob: page.bytes)
        }
        guard let end else { return bytes }
        for number in [end.request, end.answer] { bytes.append(varint: number ?? 0) }
        for time in [end.workAge, end.commitWindow] {
            bytes.append(varint: UInt64(clamping: time.nanoseconds / 1_000_000))
        }
        return bytes
    }
}

extension StampFrame {
    /// Arbitrary bytes give a frame or an error, and never trap.
    init(_ bytes: [UInt8]) throws(FormatError) {
        var reader = ByteReader(bytes, 0..<bytes.count)
        sender = try reader.fixed(UInt64.self)
        sequence = try reader.varint()
        let flags = try reader.byte()
        beginsWholeSet = flags & 1 != 0
        asksForWholeSet = flags & 2 != 0
        for _ in 0..<(try reader.count(limit: Self.pageLimit, "pages")) {
            let (content, page) = (try reader.byte(), try reader.blob(limit: StateKey.valueBytes, "page"))
            if let content = Content(rawValue: content) { pages.append((content, page)) }
        }
        guard flags & 4 != 0 else { return }
        let request = try Self.requestNumber(&reader)
        let answer = try Self.requestNumber(&reader)
        let workAge = try Self.duration(&reader)
        let commitWindow = try Self.duration(&reader)
        end = End(request: request, answer: answer, workAge: workAge, commitWindow: commitWindow)
    }

    func sets() throws(FormatError) -> [(content: Content, set: StampSet)] {
        try pages.filter { $0.content != .routes }.map { page throws(FormatError) in
            (page.content, try StampSet(page: page.bytes))
        }
    }

    /// Empty if the frame has none.
    func history() throws(FormatError) -> RouteHistory {
        try RouteHistory(pages: pages.filter { $0.content == .routes }.map(\.bytes))
    }

    private static func requestNumber(_ reader: inout ByteReader) throws(FormatError) -> UInt64? {
        let number = try reader.varint()
        return number == 0 ? nil : number
    }

    private static func duration(_ reader: inout ByteReader) throws(FormatError) -> Duration {
        .milliseconds(min(try reader.varint(), longest))
    }
}
