import APIDocuments
import Commissioning
import ConnectorKit
import Glibc
import Model
import NIOCore
import NIOPosix
import Settings
import TOMLConfiguration

/// Checks the ports of this gateway, and the way to the others.
struct PeerCheck: Sendable {
    let configuration: GatewayConfiguration
    let gateway: RunningGateway

    init(configuration: GatewayConfiguration, gateway: RunningGateway) {
        self.configuration = configuration
        self.gateway = gateway
    }

    /// Limit for one connection.
    private static let timeout = TimeAmount.seconds(4)

    var all: [Check] {
        var checks: [Check] = []
        if gateway.isStopped {
            if let listen = configuration.api.listen { checks.append(port(listen, "[api] listen")) }
            if let listen = configuration.cluster?.listen {
                checks.append(port(listen, "[cluster] listen", hasDatagrams: true))
            }
        }
        guard let cluster = configuration.cluster else { return checks }
        if case .running(let report) = gateway {
            checks.append(Check("peers") { findings(report.peers, seeds: cluster.seeds) })
        } else {
            checks += cluster.seeds.map { seed in Check("peer \(seed)") { [await finding(seed)] } }
        }
        return checks
    }

    /// Listens for a moment.
    private func port(_ listen: HostPort, _ key: String, hasDatagrams: Bool = false) -> Check {
        Check("port \(listen.port)") {
            let bootstrap = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            do {
                try await bootstrap.bind(host: listen.host, port: listen.port).get().close()
                if hasDatagrams {
                    let datagrams = DatagramBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                    try await datagrams.bind(host: listen.host, port: listen.port).get().close()
                }
                return [Finding("port \(listen.port)", .ok, "\(key) = \"\(listen)\" is free")]
            } catch {
                return [
                    Finding(
                        "port \(listen.port)", .problem, "\(key) = \"\(listen)\": \(Self.reason(error))",
                        remedy: "sudo ss -tulpn 'sport = :\(listen.port)' shows its user")
                ]
            }
        }
    }

    /// The system's text for the first error.
    private static func reason(_ error: any Error) -> String {
        let first = (error as? NIOConnectionError)?.connectionErrors.first?.error ?? error
        return (first as? IOError).map { String(cString: strerror($0.errnoCode)) } ?? "\(first)"
    }

    private func findings(_ peers: [PeerDocument], seeds: [HostPort]) -> [Finding] {
        guard !peers.isEmpty else {
            let text = seeds.isEmpty ? "no other gateway is known" : "none of the seeds has answered"
            return [Finding("peers", .warning, text, remedy: "covey join HOST:PORT names the cause")]
        }
        return peers.map { peer in
            peer.state == .alive || peer.state == .left
                ? Finding("peer \(peer.name)", .ok, peer.state.rawValue)
                : Finding(
                    "peer \(peer.name)", .warning, peer.state.rawValue,
                    remedy: "start it, or covey forget \(peer.name) if it does not return")
        }
    }

    /// Connects and closes. Only a running gateway can find out if the peer has the same key.
    private func finding(_ seed: HostPort) async -> Finding {
        let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(Self.timeout)
        do {
            try await bootstrap.connect(host: seed.host, port: seed.port).get().close()
            return Finding("peer \(seed)", .ok, "it accepts connections")
        } catch {
            return Finding(
                "peer \(seed)", .warning, "no connection: \(Self.reason(error))",
                remedy: "start it, and open TCP and UDP port \(seed.port) in the firewall")
        }
    }
}
