package import Rules

/// `[[alarm]]`, `[[derived]]`, `[[notify]]` and `[traces]`.
package struct MonitoringConfiguration: Hashable, Sendable {
    package var alarms: [AlarmRule] = []
    package var derived: [DerivedSeries] = []
    package var notifiers: [NotifierConfiguration] = []
    /// An OTLP/HTTP receiver.
    package var traces: UploadConfiguration.HTTPTarget?
}

/// One `[[notify]]`.
package struct NotifierConfiguration: Hashable, Sendable {
    package enum Target: Hashable, Sendable {
        case webhook(UploadConfiguration.HTTPTarget)
        case mqtt(broker: String, topic: String)
        case mail(Mail)
    }

    package struct Mail: Hashable, Sendable {
        /// `smtp://` or `smtps://`.
        package var url: String
        package var from: String
        package var to: [String]
        package var username: String?
        package var passwordFile: String?
        package var caFile: String?
    }

    package var name: String
    package var target: Target
    /// `nil` for no heartbeats.
    package var heartbeat: Duration?
}
