import GatewayCore
import GatewaySetup
import MQTTSession
import Model

/// A source of readings: a wire, or a broker with the gateway's end of the connection to it.
struct Source {
    let name: String
    let devices: [DeviceID]
    /// `nil` for a wire.
    var broker: ModelBroker?
    var session = BrokerSession()
    var ticket: Ticket?
    /// It sends nothing more.
    var isSilent = false

    init(name: String, broker: ModelBroker? = nil) {
        self.name = name
        self.broker = broker
        devices = (0..<3).map { DeviceID("\(name)-\($0)") }
    }

    /// `true` if the source sends nothing more, and nothing is under way.
    var isDone: Bool { isSilent && ticket == nil && session.batch.isEmpty && broker?.isEmpty ?? true }
}

/// The gateway's side of a session with a broker. The daemon's own code makes the decisions.
struct BrokerSession {
    struct Inbound {
        let delivery: ModelBroker.Delivery
        let kind: MessageClassifier.Kind
    }

    /// Both match every topic of the model, so a broker may send a copy for each.
    static let filters = ["site/#", "site/+"]
    static let topic = "site/1"
    static let routes: [BrokerRoute] = SiteFile.routes(
        of: ["[[device]]", "id = 'site'", "driver = 'mqtt'", "topic = '\(topic)'", "decoder = 'number'"])

    var classifier = MessageClassifier(clientID: "", receiveMaximum: 4096, held: filters)
    var subscriptions = SubscriptionState(wanted: filters)
    /// Messages read and not yet acknowledged.
    var batch: [Inbound] = []
    var isConnected = false
    /// Time at which the last connection ended.
    var endedAt: Int64?
    /// Number of the latest planned turn. Earlier turns are void.
    var turn = 0
    /// Acknowledgements that still reach the broker before the connection breaks; `nil` if it stays.
    var acknowledgementsLeft: Int?
}
