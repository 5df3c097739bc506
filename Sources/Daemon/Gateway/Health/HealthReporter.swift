import ConnectorKit
import Duties
import Environment
import GatewayCore
import GatewayStatus
import MQTTLink
import Model
import Posix
import RingLog
import TOMLConfiguration

/// Stores the ``HealthRecord`` of this gateway, and publishes that of the site: at its interval, and after a change.
struct HealthReporter {
    private struct Last {
        let time: MonotonicInstant
        let summary: [String]
        let isClockTrusted: Bool
    }

    /// A condition that comes and goes must not fill a metered link.
    private static let shortestPause = Duration.seconds(60)

    private let context: GatewayContext
    private let duties: DutyService
    private var last: Last?
    private var connections: Set<Publishers.Connection> = []
    /// `true` after a report with news, which must not wait for the `linger` of an upload.
    private var needsFlush = false

    init(context: GatewayContext, duties: DutyService) {
        self.context = context
        self.duties = duties
    }

    mutating func report(_ status: StatusSnapshot) async {
        if exchange(&needsFlush, with: false) { await context.core.handle(.flush) }
        let configuration = context.configuration
        guard let interval = configuration.healthInterval, let site = configuration.site?.name else { return }
        let timestamp = context.clock.timestamp
        let now = context.clock.now
        let patience = interval * 2 + (configuration.uploads.map(\.linger).max() ?? .zero)
        let report = HealthRecord(status, due: UnixTime(timestamp.wall.rawValue + patience.nanoseconds / 1_000_000))
        let open = context.publishers.connections
        let reconnected = open.subtracting(exchange(&connections, with: open)).map(\.broker)
        if let last {
            let hasChanged = last.summary != report.summary || last.isClockTrusted != timestamp.isTrusted
            guard last.time.duration(to: now) >= (hasChanged ? min(Self.shortestPause, interval) : interval) else {
                return publish(report, of: site, at: configuration.brokers.filter { reconnected.contains($0.name) })
            }
        }
        needsFlush = last?.summary != report.summary
        last = Last(time: now, summary: report.summary, isClockTrusted: timestamp.isTrusted)
        publish(report, of: site, at: configuration.brokers)
        // The faults of a gateway without a card and an uplink must still be notified, so this does not wait.
        guard !status.core.isFull else { return }
        let window = needsFlush ? .zero : configuration.storage.commitWindow
        await context.core.submit(Submission(entries: [Entry(report.readings(at: timestamp))], window: window))
    }

    private func publish(_ report: HealthRecord, of site: String, at brokers: [BrokerConfiguration]) {
        guard duties.machine.presentPeers.allSatisfy({ $0 > context.name }) else { return }
        for broker in brokers {
            guard let link = context.publishers[broker.name],
                link.presence != nil || context.configuration.isOutlet(broker)
            else { continue }
            link.offerLatest(
                topic: broker.topicRoot + "covey/\(site.asTopicLevel)/health",
                payload: report.json(site: site, at: context.clock.timestamp.wall))
        }
    }
}
