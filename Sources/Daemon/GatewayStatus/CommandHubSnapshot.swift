package import APIDocuments
package import Model
import PrometheusMetrics
package import SharedState
package import TOMLConfiguration

/// The status of shared state and commands.
package struct CommandHubSnapshot: Sendable {
    let buckets: [BucketSnapshot]
    /// The commands that this gateway has accepted, by their final states.
    let commands: [String: Int]
    /// MQTT messages for buckets and devices that were invalid or failed.
    let rejectedOrders: Int
    let ignoredMessages: Int
    let problems: [Condition]
    /// The number of gateways in the cluster, with this one.
    let gatewayCount: Int

    package init(
        buckets: [BucketSnapshot], commands: [String: Int], rejectedOrders: Int, ignoredMessages: Int,
        problems: [Condition], gatewayCount: Int
    ) {
        self.buckets = buckets
        self.commands = commands
        self.rejectedOrders = rejectedOrders
        self.ignoredMessages = ignoredMessages
        self.problems = problems
        self.gatewayCount = gatewayCount
    }

    var conditions: [Condition] {
        let singleVoters = gatewayCount >= 3 ? buckets.compactMap(\.singleVoterCondition) : []
        return buckets.flatMap(\.conditions) + singleVoters + problems
    }

    func write(_ text: inout PrometheusText) {
        for bucket in buckets { bucket.write(&text) }
        for (state, count) in commands.sortedByKey {
            text.counter(
                "covey_commands_total", "Commands that this gateway accepted.", UInt64(count), [("state", state)])
        }
        text.counter(
            "covey_control_rejected_total", "MQTT writes and commands that were rejected.", UInt64(rejectedOrders))
        text.counter(
            "covey_control_ignored_total", "Messages of peers for state and commands that were ignored.",
            UInt64(ignoredMessages))
    }
}

/// The status of one bucket.
package struct BucketSnapshot: Sendable {
    private let configuration: StateConfiguration
    private let status: ModelStatus
    private let keys: Int
    private let losses: Int
    /// By result.
    private let requests: [String: Int]
    /// Why writes may have been lost lately.
    private let recentLoss: String?

    package init(
        _ configuration: StateConfiguration, status: ModelStatus, keys: Int, losses: Int, requests: [String: Int],
        recentLoss: String?
    ) {
        self.configuration = configuration
        self.status = status
        self.keys = keys
        self.losses = losses
        self.requests = requests
        self.recentLoss = recentLoss
    }

    var conditions: [Condition] {
        let name = configuration.name
        func condition(_ ending: String, remedy: String? = nil) -> Condition {
            Condition(.bucketImpaired, name, "bucket \(name)\(ending)", remedy: remedy)
        }
        let missing =
            status.missingVoters.isEmpty ? [] : [" lacks the votes of " + status.missingVoters.joined(separator: ", ")]
        var all = (status.unavailable.map { [" is unavailable: \($0)"] } ?? missing).map { condition($0) }
        all += status.warnings.map {
            condition(": \($0)", remedy: "give all gateways the same [[state]]; its stores are in DATA_DIR/state")
        }
        if let recentLoss {
            let remedy = "check its values with covey state list \(name); this report ends after an hour"
            all.append(condition(": writes may be lost, as \(recentLoss)", remedy: remedy))
        }
        return all
    }

    /// Voters can be added only while a majority runs, so the warning must come before the failure.
    var singleVoterCondition: Condition? {
        guard status.voters.count == 1 else { return nil }
        let name = configuration.name
        return Condition(
            .bucketSingleVoter, name, "bucket \(name) has only the voter \(status.voters[0]), and would stop with it",
            remedy: "run covey state voters \(name) add GATEWAY for two more gateways")
    }

    package var document: BucketDocument {
        BucketDocument {
            $0.name = configuration.name
            $0.model = configuration.model.rawValue
            $0.store = configuration.store.rawValue
            $0.keys = keys
            $0.isAvailable = status.unavailable == nil
            $0.reasons = conditions.map(\.text)
            $0.voters = status.voters
            $0.missingVoters = status.missingVoters
            $0.losses = losses
        }
    }

    fileprivate func write(_ text: inout PrometheusText) {
        let labels = [(name: "bucket", value: configuration.name)]
        text.gauge(
            "covey_state_available", "1 if the bucket answers requests.", status.unavailable == nil ? 1 : 0, labels)
        text.gauge("covey_state_keys", "Keys with a value.", keys, labels)
        text.gauge("covey_state_missing_voters", "Voters that do not vote.", status.missingVoters.count, labels)
        text.counter(
            "covey_state_losses_total", "Faults after which acknowledged writes may be lost.", UInt64(losses), labels)
        for (result, count) in requests.sortedByKey {
            text.counter(
                "covey_state_requests_total", "Requests of this gateway's clients.", UInt64(count),
                labels + [("result", result)])
        }
    }
}
