import ConnectorKit
import MQTTLink
import Settings
import Uploads

struct MQTTNotifier: NotifierConnector {
    static let name = "MQTT"
    static let isAllowedInSite = true
    static let summary = "Publishes each notification as JSON. The key `topic` selects this kind."
    static let example = #"topic = "sites/north/alarms""#

    let broker: String?
    private let target: String
    private let needsSubscriber: Bool

    var topic: String? { target }
    var audience: Audience { .program }

    static func isMeant(by table: TableReader) -> Bool { table.has("topic") }

    init?(_ table: TableReader) {
        target =
            table.required(
                "topic", .topic, example: #""sites/north/alarms""#, inSite: true, "The topic of the notifications.")
            ?? ""
        needsSubscriber = table.needsSubscriber()
        broker = table.broker()
        if broker == nil { return nil }
    }

    func send(_ notification: NotificationContent, _ context: SinkContext) async -> SendOutcome {
        let link = broker.flatMap { context.publishers[$0] }
        let published = await link?.publish(topic: target, payload: notification.json) ?? .cancelled
        return published.outcome(of: target, needsSubscriber: needsSubscriber)
    }
}
