import GatewayCore
import Model
import RingLog
import Uploads

/// A sink that all gateways of the site can reach. ``ReferenceModel`` records what it has stored.
struct SharedSink {
    enum Health: CaseIterable {
        case good
        /// Answers 503 at once.
        case unavailable
        /// Stores the readings, and answers late.
        case late
        /// Stores the readings and never answers, so that the client times out.
        case storesAndTimesOut
        /// Answers 429 with a time to wait.
        case throttles
        /// Refuses connections.
        case gone
        /// Answers 200 although it fails afterwards, perhaps in the middle of a chunk.
        case claimsSuccess
        /// Is a broker whose subscriber is away.
        case defers

        var storesReadings: Bool { self == .good || self == .late || self == .storesAndTimesOut }

        var fault: FaultKind? {
            switch self {
            case .good: nil
            case .unavailable: .sinkUnavailable
            case .late: .sinkLate
            case .storesAndTimesOut: .sinkForgetsToAnswer
            case .throttles: .sinkThrottles
            case .gone: .sinkGone
            case .defers: .subscriberAway
            case .claimsSuccess: .sinkClaimsSuccess
            }
        }
    }

    /// A series of one gateway.
    struct Place: Hashable {
        let gateway: Int
        let series: Series
    }

    let plan: Scenario.SinkPlan
    /// The time of the newest stored reading, for ``ReceiverRules``.
    var newest: [Place: UnixTime] = [:]

    var health = Health.good
    /// Chunks that arrived, and readings that arrived again.
    var arrivals = 0
    var duplicates = 0
    /// Requests that were refused for a bad reading.
    var refusals = 0
    /// Duplicates after the repairs, from two running gateways that know each other.
    var duplicatesAfterRepair = 0

    init(plan: Scenario.SinkPlan) {
        self.plan = plan
    }

    var setup: GatewayCore.SinkSetup {
        .init(name: plan.name, isRequired: plan.isRequired, settings: plan.settings)
    }
}
