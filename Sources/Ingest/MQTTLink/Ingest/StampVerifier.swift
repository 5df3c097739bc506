import Devices
import Environment
import Glibc
import LogFormat
import MQTTSession
import Model

/// Decides which stamps are those of the broker's plugin, and dates them. It reads the plugin's notice once a message
/// of a connection has a stamp, so that other brokers are never asked for it.
struct StampVerifier {
    private var plugin: (notice: StampNotice, clock: BrokerClock)?
    /// The earliest time for the next reading of the notice; `nil` before the first one of a connection.
    private var nextReading: MonotonicInstant?
    /// `true` if the notice is missing, or of an earlier connection, or if the broker's clock may have changed its
    /// speed.
    private var isDoubtful = true
    /// `true` if a stop has ended the first reading of the notice, so that no stamp can be verified.
    private(set) var isInterrupted = false

    /// That of the last notice, until the link has passed it on.
    var lostSince: UnixTime?

    private static let retryInterval = Duration.seconds(5)
    private static let readingInterval = Duration.seconds(60)
    /// A live message that seems to be older has waited, or shows that the estimate of the broker's clock is off.
    private static let liveAge = Duration.seconds(2)

    var hasNotice: Bool { plugin != nil }

    /// The broker may have another configuration now. Its last notice serves until it can be asked.
    mutating func connected() {
        nextReading = nil
        isDoubtful = true
    }

    /// Call it when a message has a stamp. Blocks while it reads the notice.
    mutating func prepare(_ settings: BrokerSettings, on thread: LinkThread) {
        guard isDoubtful, nextReading.map({ $0 <= monotonicNow() }) ?? true else { return }
        do {
            let notice = try readNotice(settings, on: thread)
            let now = monotonicNow()
            plugin = notice.map {
                ($0, BrokerClock(time: $0.time, uptime: $0.uptime, boot: $0.boot, now: now))
            }
            isDoubtful = plugin == nil
            nextReading = now.advanced(by: Self.readingInterval)
        } catch {
            if case .stopped = error { isInterrupted = plugin == nil }
            nextReading = monotonicNow().advanced(by: Self.retryInterval)
        }
    }

    /// In some brokers the plugin can renew its notice only when a client disconnects, so one that seems old is read
    /// twice.
    private mutating func readNotice(_ settings: BrokerSettings, on thread: LinkThread) throws(LinkEnd) -> StampNotice?
    {
        func read() throws(LinkEnd) -> StampNotice? {
            guard
                let payload = try RetainedMessage.read(StampNotice.topic, from: settings, on: thread)[StampNotice.topic]
            else {
                return nil
            }
            let notice = payload.withUnsafeBytes { StampNotice($0) }
            lostSince = notice?.lostSince
            return notice
        }
        guard let notice = try read() else { return nil }
        let seemsCurrent = abs(Int64(time(nil)) - notice.time.rawValue / 1000) <= 1
        return seemsCurrent ? notice : try read()
    }

    /// Gives the messages with genuine stamps their ``InboundMessage/stamp``, and returns how many those are.
    /// Retained messages do not count, and get their ``InboundMessage/retainedStamp``.
    mutating func verify(_ messages: inout [InboundMessage]) -> Int {
        guard let notice = plugin?.notice, var clock = plugin?.clock else { return 0 }
        let stamps = messages.map { $0.claimedStamp?.verified(by: notice) }
        for case (let index, let stamp?) in stamps.enumerated() where !messages[index].message.isRetained {
            clock.observe(stamp, arrival: messages[index].arrival)
        }
        var count = 0
        for case (let index, let stamp?) in stamps.enumerated() {
            let received = clock.date(stamp, arrival: messages[index].arrival)
            messages[index].verifiedStamp = received
            guard !messages[index].message.isRetained else { continue }
            if !messages[index].isQueued, received.age.map({ $0 > Self.liveAge }) ?? false { isDoubtful = true }
            count += 1
        }
        plugin = (notice, clock)
        return count
    }
}
