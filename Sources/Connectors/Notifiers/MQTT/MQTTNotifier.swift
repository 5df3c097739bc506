import ConnectorKit
import MQTTLink
import Settings
import Uploads

struct MQTTNotifier: NotifierConnector {
    static let name = "MQTT"
    static let isAllowedInSite = true
    static let summary = "Publishes each notification as JSON. The key `topic` selects this type."
    static let example = #"topic = "sites/north/alarms""#

    let broker: String?
    private let target: String
    /// `nil` without the key.
    private let needsSubscriber: Bool?

    var topic: String? { target }
    var audience: Audience { .program }

    static func isMeant(by table: TableReader) -> Bool { table.has("topic") }

    init?(_ table: TableReader) {
        target =
            table.required(
                "topic", .topic, example: #""sites/north/alarms""#, inSite: true, "The topic of the notifications.")
            ?? ""
        needsSubscriber = table.optional(
            "require_subscriber", .flag, unset: "like `true`, but with only a warning", inSite: true,
            "Notifications that no subscriber receives are kept, and the gateway is degraded. Set `false` if the broker itself processes them."
        )
        broker = table.broker()
        if broker == nil { return nil }
    }

    func send(_ notification: NotificationContent, _ context: SinkContext) async -> NotifierAnswer {
        let link = broker.flatMap { context.publishers[$0] }
        let published =
            await link?.publish(topic: target, payload: notification.json, needsSubscriber: needsSubscriber ?? true)
            ?? .cancelled
        let outcome = published.outcome(of: target, needsSubscriber: needsSubscriber ?? true)
        guard case .noSubscriber = published, needsSubscriber == nil else { return NotifierAnswer(outcome) }
        return NotifierAnswer(outcome, doubt: .noSubscriber)
    }
}
