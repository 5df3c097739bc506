import APIDocuments
import Environment
package import GatewayCore
import GatewayStatus
import KeyValue
import Logging
import Membership
import Model
import Posix

extension Gateway {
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
