import APIDocuments
import Environment
package import GatewayCore
import GatewaySetup
import GatewayStatus
import KeyValue
import Logging
import Membership
import Model
import Posix
import SavedFiles

extension Gateway {
    private static let configurationFile = "covey.toml"

    /// Reports that the gateway runs with the last valid copy of its configuration.
    package func report(damagedConfiguration path: String, copy: String) {
        let fault = "\(path) is damaged, as by a power cut"
        let remedy = "run sudo cp \(copy) \(path) && sudo systemctl reload covey"
        context.live.refuse(RunningConfiguration.Refusal("\(fault); its last valid copy is \(copy)", remedy: remedy))
        files.report(
            .lost("\(fault), and the gateway uses its last valid copy; \(remedy)"), of: Self.configurationFile)
    }

    /// Keeps the text of the configuration that this gateway uses, in the data directory and at its peers.
    package func use(configuration text: [UInt8]) async {
        // This finds damage, and spares the card a write of the same text.
        _ = await site.surroundings.onDisk { $0.files.read(LastConfiguration.name) { !$0.isEmpty } }
        files.save(text, as: LastConfiguration.name)
        files.forgetLosses(in: Self.configurationFile)
        await cluster?.configurations.use(text)
    }

    /// The other gateways that are alive.
    package func presentMembers() async -> [(name: String, address: String)] {
        await context.core.read { $0.peers }.filter {
            $0.state.isPresent && $0.identity.features & ClusterFeature.visitor == 0
        }
        .map { ($0.identity.name, $0.address.text) }
    }

    /// The configurations that the cluster has of its gateways; `nil` without a cluster.
    package func configurationView() async -> ConfigurationView? {
        await context.core.read { $0.cluster?.configurationView }
    }

    /// Announces that this gateway leaves its cluster, without a wait for its readings. Returns once others know it, or
    /// after `limit`.
    package func leave(within limit: Duration) async {
        await context.core.handle(.leave)
        let end = context.clock.now.advanced(by: limit)
        while cluster?.departure.state != .left, context.clock.now < end {
            try? await context.clock.sleep(for: .milliseconds(50))
        }
    }
}
