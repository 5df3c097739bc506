import Supervision
import GatewaySetup
import Model
import Rules
import Synchronization
import TOMLConfiguration

/// The ``RunningConfiguration`` of this gateway, for any thread.
final class LiveConfiguration: Sendable {
    /// Sent after each reload and each adjustment.
    let changes = ChangeSignal()
    private let state: Mutex<RunningConfiguration>
    private let adjustmentState = Mutex<(adjustments: [String: Adjustment], revision: Int)>(([:], 0))

    init(_ configuration: GatewayConfiguration, since: UnixTime) {
        state = Mutex(RunningConfiguration(configuration, since: since))
    }

    var current: GatewayConfiguration { state.withLock { $0.current } }
    var snapshot: RunningConfiguration { state.withLock(\.self) }

    /// Increases with each reload.
    var edition: Int { state.withLock { $0.edition } }

    func reload(_ new: GatewayConfiguration, at moment: UnixTime) -> ReloadSteps {
        defer { changes.send() }
        return state.withLock { $0.reload(new, at: moment) }
    }

    func postpone(_ change: String) { state.withLock { $0.postpone(change) } }

    /// The new configuration cannot be used. The present one stays in force.
    func refuse(_ refusal: RunningConfiguration.Refusal) { state.withLock { $0.refusal = refusal } }

    // MARK: Adjustments from the page

    /// By the keys of their rules.
    var adjustments: [String: Adjustment] { adjustmentState.withLock { $0.adjustments } }

    /// Increases with each change of them.
    var adjustmentRevision: Int { adjustmentState.withLock { $0.revision } }

    var adjustedRules: AdjustedRules { current.monitoring.adjusted(by: adjustments) }

    /// ``current`` with the alarms and controls that are in force.
    var adjusted: GatewayConfiguration {
        var configuration = current
        let rules = configuration.monitoring.adjusted(by: adjustments)
        configuration.monitoring.alarms = rules.alarms
        configuration.monitoring.controls = rules.controls
        return configuration
    }

    /// Returns `true` if they differ from the present ones.
    func adopt(_ adjustments: [String: Adjustment]) -> Bool {
        let hasChanged = adjustmentState.withLock { present in
            guard present.adjustments != adjustments else { return false }
            present = (adjustments, present.revision + 1)
            return true
        }
        if hasChanged { changes.send() }
        return hasChanged
    }
}
