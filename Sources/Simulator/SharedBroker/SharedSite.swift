import Devices
import Environment
import GatewayCore
import GatewaySetup
import MQTTSession
import Model
import SharedFeeds
import TOMLConfiguration

/// The broker that all gateways of a history read, its sensors, and the record of each message.
final class SharedSite {
    struct Sensor {
        enum Habit: CaseIterable {
            /// Each payload is new, as with a timestamp in it.
            case unique
            /// A value often stays the same for several messages.
            case repeats
            /// Two payloads alternate.
            case toggles
        }

        let topic: String
        let qos: UInt8
        let habit: Habit
        /// The contents of its last two messages.
        var contents: [Int] = []
    }

    /// One gateway has processed one message.
    struct Copy {
        let message: Int
        let gateway: Int
        /// The number of its reading in ``ReferenceModel``.
        let value: Int
        let admittedAt: Int64
        var durableAt: Int64?
        /// Its gateway was about to stop, and had no report of the message.
        var isOverdue = false
    }

    static let name = "site"

    var random: SeededRandom
    let queuesQoS0: Bool
    /// The longest time from the broker to a gateway, in milliseconds.
    let latency: Int64
    /// Milliseconds for which each gateway collects messages.
    let commitWindows: [Int64]
    /// The mean time between two bursts of messages, in milliseconds.
    let burstInterval: Int64
    var sensors: [Sensor] = []
    /// The retained announcements of devices.
    var announcements: [Message] = []
    var sessions: [SiteSession]
    var files: [SiteFile]
    /// The announcements that each gateway has saved.
    var catalogs: [DeviceCatalog]
    var isSilent = false

    var messages: [SiteMessage] = []
    var contents = 0
    var copies: [Copy] = []
    var record = SiteRecord()

    init(gateways: Int, hasDifferentRoutes: Bool, hasLegacyGateways: Bool, random: SeededRandom) {
        var random = random
        queuesQoS0 = random.isOne(in: 2)
        burstInterval = random.pick([500, 2000, 5000])
        latency = random.pick([1, 10, 200])
        let window = random.pick([100, 1000, 1000, 5000] as [Int64])
        commitWindows = (0..<gateways).map { _ in random.isOne(in: 5) ? random.pick([0, 100, 1000, 15_000]) : window }
        let levels: [UInt8] = random.pick([[0], [1], [0, 1]])
        for topic in (0..<6).map({ "tele/plug\($0)/SENSOR" }) + ["pump/north", "pump/south", "plant/boiler"] {
            sensors.append(Sensor(topic: topic, qos: random.pick(levels), habit: random.pick(Sensor.Habit.allCases)))
        }
        sessions = Array(repeating: SiteSession(), count: gateways)
        files = (0..<gateways).map { _ in
            var file = SiteFile(changesDecoding: !hasLegacyGateways)
            for _ in 0..<(hasDifferentRoutes ? random.draw(0, 3) : 0) { file.edit(using: &random) }
            return file
        }
        catalogs = Array(repeating: DeviceCatalog(SiteFile.source), count: gateways)
        self.random = random
    }

    /// The next message of a sensor.
    func makeMessage(of index: Int, at time: Int64) -> SiteMessage {
        let sensor = sensors[index]
        var content = contents
        switch sensor.habit {
        case .repeats where !random.isOne(in: 5): content = sensor.contents.last ?? content
        case .toggles where sensor.contents.count == 2: content = sensor.contents[0]
        default: break
        }
        if content == contents { contents += 1 }
        sensors[index].contents = sensor.contents.suffix(1) + [content]
        return SiteMessage(topic: sensor.topic, content: content, qos: sensor.qos, publishedAt: time)
    }
}

/// The devices of the shared broker in a gateway's configuration file. The daemon's own code makes the routes.
struct SiteFile {
    static let source = AnnouncementSource(.homeAssistant, base: "homeassistant")
    /// The topics that every gateway always reads begin with this.
    static let commonPrefix = "tele/"

    /// `false` beside legacy gateways, which share a route only if they decode it alike.
    private let changesDecoding: Bool
    private var scale = 1
    private var unit = "V"
    private var readsPumps = true
    private var readsBoiler = false

    init(changesDecoding: Bool) {
        self.changesDecoding = changesDecoding
    }

    mutating func edit(using random: inout SeededRandom) {
        switch random.draw(changesDecoding ? 0 : 2, 4) {
        case 0: scale += 1
        case 1: unit = unit == "V" ? "mV" : "V"
        case 2: readsBoiler.toggle()
        default: readsPumps.toggle()
        }
    }

    func routes(_ catalog: DeviceCatalog) -> [BrokerRoute] {
        var lines = ["[[broker]]", "name = \"\(SharedSite.name)\"", "url = \"mqtt://broker\""]
        func device(_ id: String, _ settings: String...) {
            lines += ["[[device]]", "id = \"\(id)\"", "driver = \"mqtt\""] + settings
        }
        let number = "decoder = \"number\""
        device("{device}", "topic = \"tele/{device}/SENSOR\"", number, "rules.value = { scale = \(scale) }")
        device("found-{device}", "discover = \"home-assistant\"")
        if readsPumps { device("pump-{device}", "topic = \"pump/{device}\"", number, "unit = \"\(unit)\"") }
        if readsBoiler { device("boiler", "topic = \"plant/boiler\"", number) }
        let text = lines.joined(separator: "\n") + "\n"
        let loaded = GatewayConfiguration.load(text: text, path: "/covey.toml", files: .none)
        guard let routes = try? loaded.get().routes(from: SharedSite.name, announced: { _ in catalog.feeds }) else {
            preconditionFailure("the configuration has errors: \(loaded)")
        }
        return routes
    }
}

/// One process's connection to the shared broker. The daemon's own state machines make the decisions.
final class SiteLink {
    struct Inbound {
        let delivery: SiteSession.Delivery
        let kind: MessageClassifier.Kind
        let arrival: MonotonicInstant
    }

    /// A message for one device.
    struct Claim: Sendable {
        let message: Int
        let device: DeviceID
        /// Its index in its batch.
        let place: Int
    }

    /// Messages that are being made durable.
    struct Commit {
        let ticket: Ticket
        let batch: BatchID?
        /// Indexes in ``SharedSite/copies``.
        let copies: Range<Int>
    }

    var broker: SharedBroker<Claim>
    var routes: [BrokerRoute] = []
    var router = TopicRouter(routes: [], roster: DeviceRegistry())
    var classifier = MessageClassifier(clientID: "", receiveMaximum: 4096)
    var isConnected = false
    var endedAt: Int64?
    /// Number of the connection. Events of earlier ones are void.
    var connection = 0
    /// Messages on their way, or waiting to be read.
    var socket: ArraySlice<(delivery: SiteSession.Delivery, at: Int64)> = []
    /// Messages that are read and not acknowledged.
    var batch: [Inbound] = []
    /// Number of the batch. Events of earlier ones are void.
    var batchNumber = 0
    /// The claims of a closed batch while their owners are unknown.
    var undecided: [SharedMessage<Claim>]?
    /// The batch is closed, so the socket is not read.
    var isBusy = false
    var commit: Commit?
    var toTake: [(batch: BatchID, claims: [Claim])] = []
    var takeover: Commit?
    var wakesAt: MonotonicInstant?
    var wakeNumber = 0
    /// The members that it last heard to be present.
    var present: [NodeID] = []

    init(_ broker: SharedBroker<Claim>) {
        self.broker = broker
    }

    var isIdle: Bool {
        isConnected && socket.isEmpty && batch.isEmpty && toTake.isEmpty && takeover == nil
            && broker.status.waiting == 0
    }
}

/// An event of one process's connection to the shared broker.
enum SiteEvent {
    case connect
    /// The broker receives the present filters.
    case subscribe(connection: Int)
    case read
    case close(batch: Int)
    case tick(Int)
    /// The retained announcements arrive.
    case announced
    indirect case news(BrokerNews)
    case durable(Ticket)
}
