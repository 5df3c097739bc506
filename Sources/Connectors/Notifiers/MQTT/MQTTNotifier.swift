import ConnectorKit
import MQTTLink
import Settings
import Uploads

struct MQTTNotifier: NotifierConnector {
    static let name = "MQTT"
    static let summary = "Publishes each notification as JSON. The key `topic` selects this kind."
    static let example = #"topic = "sites/north/alarms""#

    let broker: String?
    let topic: String

    static func isMeant(by table: TableReader) -> Bool { table.has("topic") }

    init?(_ table: TableReader) {
        topic =
            table.required("topic", .topic, example: #""sites/north/alarms""#, "The topic of the notifications.") ?? ""
        broker = table.broker()
        if broker == nil { return nil }
    }

    func send(_ notification: NotificationContent, _ context: SinkContext) async -> SendOutcome {
        let link = broker.flatMap { context.publishers[$0] }
        let published = await link?.publish(topic: topic, payload: notification.json) ?? .cancelled
        return published.outcome(of: topic, needsSubscriber: false)
    }
}
