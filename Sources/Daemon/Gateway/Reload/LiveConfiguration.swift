import GatewaySetup
import Model
import Synchronization
import TOMLConfiguration

/// The ``RunningConfiguration`` of this gateway, for any thread.
final class LiveConfiguration: Sendable {
    private let state: Mutex<RunningConfiguration>

    init(_ configuration: GatewayConfiguration, since: Milliseconds) {
        state = Mutex(RunningConfiguration(configuration, since: since))
    }

    var current: GatewayConfiguration { state.withLock { $0.current } }
    var snapshot: RunningConfiguration { state.withLock(\.self) }

    func reload(_ new: GatewayConfiguration, at moment: Milliseconds) -> ReloadSteps {
        state.withLock { $0.reload(new, at: moment) }
    }

    /// The new configuration cannot be used. The present one stays in force.
    func refuse(_ faults: [String]) { state.withLock { $0.refuse(faults) } }
}
