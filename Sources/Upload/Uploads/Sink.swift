package import Model

/// A destination for readings outside the gateway.
package protocol Sink: Sendable {
    /// Delivers one batch. It never throws: each kind of failure is an outcome that the upload machine handles.
    func send(_ batch: NativeBatch) async -> SendOutcome

    /// `true` if the next batch needs a new sink, which reads its files again. A refused secret may have been replaced.
    var mustBeRemade: Bool { get }
}

extension Sink {
    package var mustBeRemade: Bool { false }
}

/// The result of sending one batch.
package enum SendOutcome: Hashable, Sendable {
    /// The sink has accepted the batch, and reports it as durable.
    case accepted
    /// No reading of the batch is meant for this sink, so nothing was sent. They count as uploaded, but this is no
    /// sign that the sink works.
    case omitted
    /// The sink refuses this content without saying which readings (HTTP 400, 422). The upload machine splits the batch
    /// to find them.
    case refused(reason: String)
    /// The request is larger than the sink accepts. The upload machine splits the batch, and keeps later ones smaller.
    case tooLarge(reason: String)
    /// The sink refuses certain readings, and has all others.
    case partial(Verdict)
    /// Any other answer, or none: a fault of the sink or of the connection. Keep all readings and try again, not before
    /// `retryAfter` if the sink has asked for a pause.
    case unavailable(reason: String, retryAfter: Duration?)
    /// The sink works, but its reader is away for now. Keep all readings, and try again after ``deferral``.
    case deferred(reason: String)

    /// A subscriber that connects only for a moment still gets its readings.
    package static let deferral: Duration = .seconds(1)

    /// `true` if the same readings must be sent again, whatever they are.
    package var needsRetry: Bool {
        switch self {
        case .unavailable, .deferred: true
        case .accepted, .omitted, .refused, .tooLarge, .partial: false
        }
    }

    /// The reason if the sink has answered, and refuses some content.
    package var refusal: String? { needsRetry ? nil : failure }

    /// `nil` if the sink has all readings that are meant for it.
    package var failure: String? {
        switch self {
        case .accepted, .omitted: nil
        case .refused(let reason), .tooLarge(let reason), .unavailable(let reason, _), .deferred(let reason): reason
        case .partial(let verdict): verdict.refused.first?.reason
        }
    }
}

/// The readings of one batch that a sink refuses.
package struct Verdict: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        package let offset: Offset
        package let subject: RefusalSubject
        package let reason: String

        package init(_ item: NativeBatch.Item, reason: String, isLate: Bool = false) {
            offset = item.offset
            subject = RefusalSubject(series: item.series, time: item.time, isLate: isLate)
            self.reason = cut(reason, toBytes: UploadMachine.reasonBytes)
        }
    }

    /// Ascending.
    package let refused: [Entry]
    /// `true` if the sink has stored other readings of the batch.
    package let hasStored: Bool

    /// `false` if the sink itself may be at fault, so that the readings should be tried again. Late ones only get
    /// later.
    package var isFinal: Bool { hasStored || refused.allSatisfy(\.subject.isLate) }

    /// The parts of `range` without refused readings, ascending.
    package func rest(of range: Range<Offset>) -> [Range<Offset>] {
        var pieces = [Range<Offset>]()
        var start = range.lowerBound
        for entry in refused where entry.offset >= start && entry.offset < range.upperBound {
            if start < entry.offset { pieces.append(start..<entry.offset) }
            start = entry.offset.advanced(by: 1)
        }
        return start < range.upperBound ? pieces + [start..<range.upperBound] : pieces
    }
}

/// What a person needs to know of a refused reading.
package struct RefusalSubject: Hashable, Sendable {
    package let series: Series
    package let time: UnixTime
    /// `true` if the reading is too old for the sink, or older than one that the sink has.
    package let isLate: Bool

    package init(series: Series, time: UnixTime, isLate: Bool = false) {
        self.series = series
        self.time = time
        self.isLate = isLate
    }
}

extension SendOutcome {
    /// The outcome of a batch of `count` readings of which the sink has all except these.
    package init(refusing refused: [Verdict.Entry], of count: Int) {
        let verdict = Verdict(refused: refused.sorted { $0.offset < $1.offset }, hasStored: refused.count < count)
        self = refused.isEmpty ? .accepted : .partial(verdict)
    }
}
