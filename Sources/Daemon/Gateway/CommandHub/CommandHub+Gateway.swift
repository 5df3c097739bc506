import GatewayCore
import GatewayLog
import GatewaySetup
import Logging
import MQTTLink
import Posix
import RingLog
import SavedFiles
import TOMLConfiguration

extension CommandHub {
    /// Connects shared state and commands with the core and the cluster.
    convenience init(
        _ configuration: GatewayConfiguration, gateway: GatewayActor, link: PeerChannels,
        publishers: [String: PublishLink], files: DataDirectory, names: SiteNames, clock: SystemClock, log: LimitedLog
    ) {
        let outlets = Outlets(
            clock: clock,
            store: { await gateway.commit(Submission(entries: $0.map { Entry([$0]) }, window: .zero)) },
            probe: { await gateway.read { _ in } },
            log: log.lineOfState
        )
        self.init(
            configuration, outputs: configuration.outputs, publishers: publishers, link: link, files: files,
            names: names, outlets: outlets)
    }
}

extension LimitedLog {
    /// Writes a line of a bucket or a command.
    @Sendable func lineOfState(_ level: Logger.Level, source: String, text: String) {
        line(level, source: "state \(source)", burst: 5, "\(source): \(text)")
    }
}
