package import ConnectorKit
package import HTTPClient
import Notifiers
package import Rules
import Settings

/// `[[alarm]]`, `[[derived]]`, `[[notify]]` and `[traces]`.
package struct MonitoringConfiguration: Hashable, Sendable {
    package var alarms: [AlarmRule]
    package var derived: [DerivedSeries]
    package var notifiers: [NotifierConfiguration]
    /// An OTLP/HTTP receiver.
    package var traces: HTTPSinkConfiguration?

    /// Alarms, and as many derived series. Each new series is matched against all of them.
    private static let ruleLimit = 256

    init(_ document: DocumentReader) {
        // Each has a queue.
        let notifiers = document.sections(
            "notify", limit: 16, "A way to tell people of alarms. Its keys decide its kind.", NotifierConfiguration.init
        ).map(\.value)
        self.notifiers = notifiers
        alarms = document.sections(
            "alarm", limit: Self.ruleLimit,
            "A limit for values or for silence. Each series that matches has its own alarm."
        ) {
            AlarmRule($0, notifiers: notifiers)
        }.map(\.value)
        derived = document.sections("derived", limit: Self.ruleLimit, "A series that is computed from others.") {
            DerivedSeries($0)
        }.map(\.value)
        traces = document.optionalSection("traces", "Sends a span for each commit and each upload by OTLP/HTTP.") {
            HTTPSinkConfiguration($0, example: "http://127.0.0.1:4318/v1/traces")
        }
    }
}

/// One `[[notify]]`.
package struct NotifierConfiguration: Hashable, Sendable {
    package var name: String
    @ByValue package var target: any NotifierConnector
    /// `nil` for no heartbeats.
    package var heartbeat: Duration?

    init?(_ table: TableReader) {
        name = table.required("name", .name, example: #""phone""#, "The name by which alarms refer to it.") ?? ""
        let variants = notifierConnectors.map { kind in
            Variant<any NotifierConnector>(name: kind.name, summary: kind.summary, example: kind.example) {
                kind.init($0)
            }
        }
        let target = table.select(
            named: notifierConnectors.first { $0.isMeant(by: table) }?.name ?? "", among: variants)
        heartbeat = table.optional(
            "heartbeat", .ruleTime, "Sends the gateway's health at this interval, for a monitor that notices silence.")
        guard let target else { return nil }
        self.target = target
    }
}
