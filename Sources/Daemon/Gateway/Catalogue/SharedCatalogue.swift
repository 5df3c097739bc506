import Supervision
import Catalogue
import Devices
import Drivers
import GatewayCore
import GatewaySetup
import Model
import Rules
import Synchronization
import TOMLConfiguration

/// The present ``Catalogue`` of a gateway. For any thread.
final class SharedCatalogue: Sendable {
    private struct State {
        var catalogue: Catalogue
        var sharedBrokers: Set<String> = []
        var revision = 0
        /// Of the declarations; `nil` until it is needed after a change.
        var digest: UInt64?
    }

    let changes = ChangeSignal()
    private let state: Mutex<State>

    init(gateway: String) { state = Mutex(State(catalogue: Catalogue(gateway: gateway))) }

    /// Increases with each change.
    var revision: Int { state.withLock { $0.revision } }
    var retirements: Retirements { state.withLock { $0.catalogue.retirements } }
    var declarations: Declarations { state.withLock { $0.catalogue.declarations } }
    /// Without the configuration.
    fileprivate var catalogue: Catalogue { state.withLock { $0.catalogue } }

    /// The brokers that a peer has ever read too. Without a site, only their devices are the same on all gateways.
    var sharedBrokers: Set<String> {
        get { state.withLock { $0.sharedBrokers } }
        set {
            state.withLock {
                $0.sharedBrokers = newValue
                $0.revision += 1
            }
            changes.send()
        }
    }

    /// Equal on gateways that have the same declarations.
    var digest: UInt64 {
        state.withLock { state in
            let digest = state.digest ?? state.catalogue.declarations.encoded.stableHash
            state.digest = digest
            return digest
        }
    }

    func change(_ body: (inout Catalogue) -> Void) {
        let hasChanged = state.withLock { state in
            let old = state.catalogue
            body(&state.catalogue)
            let new = state.catalogue
            if old.declarations != new.declarations {
                state.digest = nil
            } else if old.retirements == new.retirements, old.names == new.names, old.corrections == new.corrections {
                return false
            }
            state.revision += 1
            return true
        }
        if hasChanged { changes.send() }
    }
}

extension GatewayContext: GatewayKnowledge {
    var sharedBrokers: Set<String> { sharedCatalogue.sharedBrokers }
    var storedCatalogue: Catalogue { sharedCatalogue.catalogue }
}
