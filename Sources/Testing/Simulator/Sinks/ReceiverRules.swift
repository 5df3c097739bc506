import Environment
import Uploads

/// What a receiver refuses, and how it says so.
struct ReceiverRules: Sendable {
    enum Server: CaseIterable {
        /// Answers 422 without a reason, and stores nothing of that request. Its retention is a fixed time, as with a
        /// table that lacks older partitions.
        case plain
        /// Stores the rest of a request, and names one reason and a count.
        case influx
        /// Stores nothing of a refused request. With retention and without order, it answers 500 as old versions do.
        case prometheus
        /// Stores the rest of a request, and answers 409 with a count.
        case thanos
    }

    var server: Server
    /// Nanoseconds; `nil` for no limit.
    var retention: Int64?
    /// It refuses a reading that is older than the newest of its series.
    var needsOrder = false
    /// The most readings in a request.
    var sizeLimit: Int?
    /// It has some series with another type.
    var hasConflicts = false
    /// The only faults are these rules, bad readings, and an outage of this sink at the start; with order, also
    /// crashes. So readings must arrive in a known time.
    var isCalm = false

    /// The end of the outage of a calm history.
    static let outage = 60 * SimulatedTime.second
}

extension Scenario {
    /// `true` if a sink may refuse readings.
    var hasBadReadings: Bool { faults.contains(.poison) || receiver != nil }

    /// Has random numbers of its own, so that histories without such a receiver stay as they are.
    mutating func drawReceiver(_ options: RunOptions) {
        let kinds = [FaultKind.sinkRetention, .sinkOrder, .sinkLimits].filter(faults.contains)
        guard !kinds.isEmpty else { return }
        var random = SeededRandom(seed: seed ^ 0x7265_6365_6976_6572)
        var rules = ReceiverRules(
            server: kinds.contains(.sinkOrder) || options.bug == .refusalAsOutage
                ? .prometheus : random.pick(ReceiverRules.Server.allCases))
        rules.needsOrder = kinds.contains(.sinkOrder)
        if kinds.contains(.sinkRetention) { rules.retention = random.draw(10, 50) * SimulatedTime.second }
        if kinds.contains(.sinkLimits) {
            rules.sizeLimit = Int(random.draw(3, Int64(2 * chunkReadings)))
            rules.hasConflicts = rules.server == .influx
        }
        var settings = sinks[0].settings
        settings.chunksPerRequest = options.bug == nil ? random.pick([1, 4, 16]) : 1
        if rules.needsOrder || options.bug == .refusalAsOutage {
            settings.isOrdered = options.bug != .freshFirst
            settings.chunksInFlight = 1
        }
        sinks[0] = SinkPlan(name: sinks[0].name, isRequired: sinks[0].isRequired, settings: settings)
        rules.isCalm =
            random.isOne(in: 2) && options.only == nil && options.bug == nil || options.bug?.needsCalmReceiver == true

        if rules.isCalm {
            // A gateway cannot wait for an earlier log of which it has no copy.
            let mayCrash = rules.needsOrder && replicas == gateways
            faults = FaultSet(kinds + (mayCrash ? [.poison, .crash] : [.poison]).filter(faults.contains))
            seconds = options.seconds ?? 240
            pace = max(pace, 20)
        }
        receiver = rules
    }
}
