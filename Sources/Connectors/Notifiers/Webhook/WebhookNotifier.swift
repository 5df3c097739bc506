import ConnectorKit
import HTTPClient
import Settings
import Uploads

struct WebhookNotifier: NotifierConnector {
    static let name = "webhook"
    static let summary = "Posts each notification as JSON."
    static let example = #"url = "https://chat.example/hooks/site""#

    let settings: HTTPSinkConfiguration

    static func isMeant(by table: TableReader) -> Bool { true }

    init?(_ table: TableReader) {
        table.suggest(["to": "e-mail needs a `url` that begins with smtp:// or smtps://"])
        guard let settings = HTTPSinkConfiguration(table, example: "https://chat.example/hooks/site") else {
            return nil
        }
        self.settings = settings
    }

    func send(_ notification: NotificationContent, _ context: SinkContext) async -> SendOutcome {
        await HTTPSink.post(notification.json, to: settings, by: context.transport)
    }
}
