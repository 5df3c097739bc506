package import ConnectorKit

/// All notifiers. Each has a folder beside this file. The webhook comes last, as it reads all tables that are left.
package let notifierConnectors: [any NotifierConnector.Type] = [
    SMSNotifier.self,
    ServiceNotifier.self,
    MQTTNotifier.self,
    MailNotifier.self,
    WebhookNotifier.self,
]
