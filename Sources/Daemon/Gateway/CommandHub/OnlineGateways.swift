import Devices
import MQTTLink
import Synchronization

/// The gateways whose `covey/GATEWAY/status` is online at one broker. All of them hear an order that names no gateway,
/// so this decides which one takes it.
final class OnlineGateways: Sendable {
    /// Any client of the broker can make up names.
    private static let limit: Int = 4096

    let filter: String
    private let root: String
    private let online: Mutex<Set<String>> = Mutex([])

    init(at link: PublishLink) {
        root = link.topicRoot
        filter = root + "covey/+/status"
    }

    var names: Set<String> { online.withLock(\.self) }

    /// Returns `true` if none of the others that are online comes before the gateway by name.
    func isFirst(_ gateway: String, among others: @autoclosure () -> some Sequence<String>) -> Bool {
        let earlier = names.filter { $0 < gateway }
        return earlier.isEmpty || earlier.isDisjoint(with: others())
    }

    /// The broker may return without its retained messages.
    func disconnected() { online.withLock { $0 = [] } }

    func observe(_ message: Message) {
        let levels = message.topic.trimmingPrefix(root).split(separator: "/")
        guard levels.count == 3, levels[0] == "covey", levels[2] == "status" else { return }
        online.withLock { online in
            online.remove(String(levels[1]))
            if message.payload == Array("online".utf8), online.count < Self.limit { online.insert(String(levels[1])) }
        }
    }
}
