import APIDocuments
import ClusterLink
import Commands
import GatewaySetup
import HTTPAPI
import Devices
import Drivers
import Environment
import GatewayStatus
import Logging
import MQTTLink
import Model
import OutputService
import Outputs
import Rules
import SavedFiles
import SharedState
import StateRuntime
import Supervision
import Synchronization
import TOMLConfiguration

/// Shared state and device commands of one gateway. It connects them with peers, brokers and the HTTP API.
final class CommandHub: Sendable {
    typealias Log = @Sendable (Logger.Level, _ source: String, _ text: String) -> Void
    /// Returns why the order was not carried out; `nil` if it was.
    typealias OrderHandler = @Sendable (RuleOrder) async -> OrderRefusal?
    typealias AdjustmentHandler = @Sendable (AdjustmentOrder) async -> OrderRefusal?
    /// A task for the supervisor.
    typealias Worker = (name: String, run: @Sendable () async throws -> Void)

    /// The functions of the rest of the gateway.
    struct Outlets: Sendable {
        let clock: any Environment.Clock
        /// Returns when the readings are durable.
        let store: @Sendable ([Reading]) async -> Void
        /// Returns if the core answers.
        let probe: @Sendable () async -> Void
        let log: Log
    }

    /// The parts that a reload may replace.
    struct Parts {
        var buckets: [HostedBucket] = []
        /// The devices that accept commands, except for GPIO outputs.
        var devices: [String: CommandService.Target] = [:]
        /// By broker.
        var topics: [String: BrokerDispatcher] = [:]
    }

    /// The drivers of GPIO outputs, by device.
    let drivers: [String: any Driver]
    let link: PeerChannels
    let gateway: String
    let names: SiteNames
    let log: Log
    let files: DataDirectory
    let commands: CommandService
    let parts = Mutex(Parts())
    let rejections = Atomic(0)
    /// Gets the limits that arrive by MQTT.
    let adjustmentHandler: Mutex<AdjustmentHandler?> = Mutex(nil)
    private let audit: AuditTrail
    private let claims: Bucket
    static let noRules: OrderHandler = { _ in .invalid("this gateway has no alarms, notifiers or relays") }

    /// `publishers` are the publishing links by broker. They must not run yet.
    init(
        _ configuration: GatewayConfiguration, outputs: [OutputSettings], publishers: [String: PublishLink],
        link: PeerChannels, files: DataDirectory, names: SiteNames, outlets: Outlets
    ) {
        self.names = names
        gateway = configuration.gateway.name
        log = outlets.log
        self.files = files
        audit = AuditTrail(outlets: outlets)
        self.link = link
        claims = Self.claims(in: files)
        commands = CommandService(gateway: gateway, link: link, audit: audit, claims: claims)
        var targets: [String: CommandService.Target] = [:]
        if outputs.isEmpty { OutputDriver.releaseAll(socket: configuration.outputsSocket) }
        for output in outputs {
            let driver = OutputDriver(output, socket: configuration.outputsSocket, probe: outlets.probe) { [commands] in
                commands.receive($0, of: output.name)
            }
            targets[output.name] = .init(actuator: driver)
        }
        drivers = targets.compactMapValues { $0.actuator as? OutputDriver }
        commands.replace([], with: targets)
        _ = reconfigure(configuration, publishers: publishers)
    }

    var buckets: [HostedBucket] { parts.withLock { $0.buckets } }

    /// The tasks that the present parts need.
    var workers: [Worker] {
        let parts = parts.withLock(\.self)
        var workers: [Worker] = [("audit", audit.run)] + parts.buckets.map { ("state/\($0.name)", $0.bucket.run) }
        if !drivers.isEmpty || !parts.devices.isEmpty { workers.append(("claims", claims.run)) }
        return workers + parts.topics.sortedByKey.flatMap(\.value.workers)
    }

    /// The ids of recent commands: a bucket with one voter, and no peers.
    private static func claims(in files: DataDirectory) -> Bucket {
        let store = BucketStore(DataFile.commandClaims.pattern, in: files, durability: .required)
        return Bucket(replica: "local", model: .linearizable(voters: ["local"]), store: store) { _ in }
    }

    // MARK: Peers

    /// Call it when the link's peers have changed.
    func updatePeers() {
        let (alive, known) = link.names
        for hosted in buckets { hosted.bucket.setPeers(alive: alive, known: known) }
        commands.handle(.peers(alive: alive, known: known))
    }

    // MARK: API

    func sendCommand(_ request: APIRequest) async throws(APIError) -> APIResponse {
        var parameters = request.parameters
        guard let device = parameters.text("device") else {
            throw APIError(.badRequest, "device= must name the device")
        }
        let order: CommandRequest
        do {
            order = try CommandRequest(device: device, newID: .random(in: .min ... .max)) { parameters.text($0) }
        } catch {
            throw APIError(.badRequest, error.description)
        }
        try parameters.finish()
        // A stream, so that the call ends with its client. The command goes on.
        let outcomes = AsyncStream(bufferingPolicy: .bufferingOldest(1)) { caller in
            commands.submit(order) { caller.yield($0) }
        }
        let outcome = await outcomes.first { _ in true } ?? CommandOutcome(.unknown)
        if outcome.state == .invalid { return .error(400, outcome.reason ?? "", code: "invalid") }
        return .json(OutcomeDocument(outcome, of: order.command))
    }

    // MARK: Rules

    /// Gets the orders that arrive by MQTT, and the commands for relays.
    var orderHandler: OrderHandler {
        get { commands.orderHandler }
        set { commands.orderHandler = newValue }
    }

    /// Leaves the commands for these devices to the holders of their duties.
    func delegate(_ devices: Set<String>) { commands.handle(.delegated(devices)) }

    var relayReports: Mailbox<(device: String, report: RelayReport)> { commands.relayReports }

    /// The devices that cannot be reached, with the reason.
    var notReadyReasons: [String: String] {
        Dictionary(uniqueKeysWithValues: commands.notReadyReasons.map { ($0, $1) })
    }

    /// Those that it can switch now.
    var relays: [Relay] { commands.relays }

    func askRelay(_ device: String) { commands.askRelay(device) }

    func switchRelay(_ device: String, isOn: Bool, isForced: Bool) {
        commands.switchRelay(device, isOn: isOn, isForced: isForced)
    }

    func renewTimer(of device: String) { commands.renewTimer(of: device) }

    /// A driver has read the state of its relay.
    func report(isOn: Bool, of device: String) { commands.receive(DeviceNews.level(isOn), of: device) }

    /// Adds a line to the audit trail, and does not wait for the disk.
    func record(_ line: RelayAudit) { commands.record(line) }

    /// The text that this gateway has for `BUCKET/KEY`. It needs no majority.
    func text(at path: String) -> String? {
        let parts = path.split(separator: "/", maxSplits: 1)
        return buckets.first { $0.name == parts[0] }?.view[BucketKey(String(parts[parts.count - 1]))]?.text
    }

    /// Sends a command of the configuration: device, verb and perhaps an argument. `report` gets its outcome in words.
    func command(_ words: [String], report: @escaping @Sendable (_ isDone: Bool, String) -> Void) {
        let text = words.joined(separator: " ")
        let fields = Dictionary(uniqueKeysWithValues: zip(["verb", "argument"], words.dropFirst()))
        do {
            let request = try CommandRequest(device: words[0], newID: .random(in: .min ... .max)) { fields[$0] }
            commands.submit(request) {
                report($0.state == .done, "\(text): \($0.state.rawValue)" + ($0.reason.map { ", " + $0 } ?? ""))
            }
        } catch {
            report(false, "\(text): \(error)")
        }
    }

    // MARK: Status

    var snapshot: CommandHubSnapshot {
        let problems =
            commands.notReadyReasons.map {
                Condition(.commandsUnavailable, $0.key, "device \($0.key) accepts no commands: \($0.value)")
            }
        let namesakes = link.ambiguousNames.map {
            Condition(
                .nameAmbiguous, $0,
                "several gateways are named \($0), and take no part in duties, shared state and commands: rename one")
        }
        let collisions = parts.withLock { $0.topics }.sorted { $0.key < $1.key }.compactMap {
            $0.value.collision(peers: link.names.known)
        }
        return CommandHubSnapshot(
            buckets: buckets.map(\.snapshot), commands: commands.outcomes,
            rejectedOrders: rejections.load(ordering: .relaxed),
            ignoredMessages: buckets.reduce(link.ignoredFrames + commands.ignoredMessages) {
                $0 + $1.bucket.ignoredMessages
            },
            problems: drivers.isEmpty && parts.withLock { $0.buckets.isEmpty && $0.devices.isEmpty }
                ? namesakes : problems + namesakes + collisions,
            gatewayCount: link.names.known.count + 1)
    }
}

extension CommandService {
    fileprivate func receive(_ event: OutputDriver.Event, of device: String) {
        switch event {
        case .notReadyReason(let reason): handle(.notReadyReason(device: device, reason))
        case .level(let isOn): receive(DeviceNews.level(isOn), of: device)
        case .result(let ticket, let refusal):
            receive(
                DeviceNews.outcome(
                    ticket: ticket, CommandOutcome(refusal == nil ? .done : .failed, refusal?.description),
                    awaited: refusal?.awaitedTime),
                of: device)
        }
    }
}
