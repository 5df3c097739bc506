import Environment
import Model
import Uploads

/// The first sink's limit of requests, which all gateways share: a token bucket, as in nginx.
struct RequestLimit: Sendable {
    /// The time in which the sink gains one request.
    let interval: Int64
    let burst: Int64
    /// `true` if its answer has the header `Retry-After`.
    let namesPause: Bool
    /// `true` if the only other fault is an outage of this sink at the start. Its backlog must then drain in time.
    let isCalm: Bool
    /// When the bucket is full again.
    private var fullAt: Int64 = 0

    init(interval: Int64, burst: Int64, namesPause: Bool, isCalm: Bool) {
        self.interval = interval
        self.burst = burst
        self.namesPause = namesPause
        self.isCalm = isCalm
    }

    /// Returns the answer to a request beyond the limit; `nil` if it is admitted.
    mutating func refusal(at time: Int64) -> SendOutcome? {
        let wait = fullAt - (burst - 1) * interval - time
        guard wait > 0 else {
            fullAt = max(fullAt, time) + interval
            return nil
        }
        return .unavailable(reason: "429", retryAfter: .seconds(namesPause ? wait / SimulatedTime.second + 1 : 1))
    }
}

extension Scenario {
    /// Draws a limit that allows four times the load in full requests, besides a few small ones for each gateway.
    mutating func drawRequestLimit(_ options: RunOptions) {
        guard faults.contains(.sinkRateLimit) else { return }
        var random = Streams(seed: seed).faults[FaultKind.sinkRateLimit.rawValue]
        let isCalm = random.isOne(in: 2) && options.only == nil || options.bug == .pauseAsOutage
        if isCalm {
            faults = FaultSet([.sinkRateLimit])
            seconds = options.seconds ?? 300
            if gateways > 2 { pace = max(pace, 5) }
            requireFirstSink()
        }
        let perSecond = Double(gateways) * (4 * 50 / Double(pace) / Double(chunkReadings) + 0.3)
        requestLimit = RequestLimit(
            interval: Int64(Double(SimulatedTime.second) / perSecond), burst: random.pick([1, 5]),
            namesPause: random.isOne(in: 2), isCalm: isCalm)
    }
}

extension World {
    /// The longest back-off after the outage, and the time in which half of the limit would carry the backlog.
    private static let drainedAt: Int64 = ReceiverRules.outage + 180 * SimulatedTime.second
    /// The age that a reading may reach from then on.
    private static let lag: Int64 = 60 * SimulatedTime.second

    /// Returns the answer of a sink whose limit refuses the request.
    func refusalByLimit(of shipment: Shipment) -> SendOutcome? {
        guard shipment.sink == 0, !isHealed, shipment.health == .good, let refusal = requestLimit?.refusal(at: time)
        else { return nil }
        countFault(.sinkRateLimit)
        return has(.pauseAsOutage) ? .unavailable(reason: "429", retryAfter: nil) : refusal
    }

    /// Fails if the backlog of a calm history has not drained. Call it every few seconds.
    func checkBacklog() {
        guard requestLimit?.isCalm == true, time >= Self.drainedAt else { return }
        for book in reference.logs {
            for (offset, fate) in book.readings.enumerated() {
                guard let fate, fate.sinks & 1 == 0, reference.createdAt[fate.value] < time - Self.lag else { continue }
                return fail(.backlogDrains, gateways[book.owner], "\(Key(book.log, UInt64(offset))) has not arrived")
            }
        }
    }
}
