import APIDocuments
import Commands
import Devices
import GatewaySetup
import GatewayStatus
import MQTTLink
import Model
import Outputs
import Rules
import SavedFiles
import SharedState

/// Passes the messages of one broker to buckets, commands and the actuators that wait for them.
struct BrokerDispatcher: Sendable {
    let broker: String
    let gateway: String
    /// The name of the site; `nil` if it has none.
    let site: String?
    let link: PublishLink
    let online: OnlineGateways
    let knownPeers: @Sendable () -> [String]
    let names: SiteNames
    /// `false` if the broker only has devices.
    let acceptsOrders: Bool
    let buckets: [StateTopics]
    let actuators: [String: MQTTActuator]
    let commands: CommandService
    let orders: CommandHub.OrderHandler
    let adjust: CommandHub.AdjustmentHandler
    let files: DataDirectory
    let reject: @Sendable (_ topic: String, _ reason: String) -> Void

    /// The names below which it takes commands. For some seconds after a power cut, an order to the site's name may get
    /// no answer.
    private var addressees: [String] { site.map { $0 == gateway ? [$0] : [gateway, $0] } ?? [gateway] }
    private var setPrefix: BucketKey { StateTopics.setPrefix(at: link) }

    private func commandPrefix(_ name: String) -> BucketKey { "\(link.topicRoot)covey-set/\(name)/" }

    var workers: [CommandHub.Worker] { buckets.map { ("state/\($0.bucket.name)/\(broker)", $0.run) } }

    /// - Parameter peers: The other gateways of the cluster.
    func collision(peers: [String]) -> Condition? {
        guard !buckets.isEmpty, let other = online.names.subtracting(peers + [gateway]).min() else { return nil }
        return Condition(
            .topicsCollide, broker,
            "broker \(broker) also has gateway \(other.prefix(64)), which is not of this cluster: \(setPrefix)… reaches both"
        )
    }

    func listen() {
        var filters = [String]()
        var orders = acceptsOrders ? addressees.map { "\(commandPrefix($0))#" } : []
        if !buckets.isEmpty || acceptsOrders && site != nil { filters.append(online.filter) }
        if !buckets.isEmpty {
            filters += buckets.map(\.filter)
            orders.append("\(setPrefix)#")
        }
        var listener = PublishLink.Listener(
            filters: Set(actuators.values.flatMap(\.output.topics)).sorted(), orderFilters: orders, message: receive,
            notReadyReason: setNotReadyReason)
        listener.ownFilters = filters
        link.listen(listener)
    }

    private func setNotReadyReason(_ reason: String?) {
        for device in actuators.keys {
            commands.handle(.notReadyReason(device: device, reason.map { "broker \(broker): \($0)" }))
        }
        guard reason != nil else { return }
        online.disconnected()
        for bucket in buckets { bucket.disconnected() }
    }

    private func receive(_ message: Message) {
        let topic = BucketKey(message.topic)
        let addressee = addressees.first { topic.hasPrefix(commandPrefix($0)) }
        guard acceptsOrders, !link.isWithholding, addressee != nil || topic.hasPrefix(setPrefix) else {
            online.observe(message)
            for bucket in buckets { bucket.observe(message) }
            for (device, actuator) in actuators {
                for news in actuator.receive(message) { commands.receive(news, of: device) }
            }
            return
        }
        // With MQTT 3.1.1, only a message that was published before the gateway connected has this flag.
        if message.isRetained {
            return reject(
                message.topic, "it is retained, and would be repeated with every connection: publish it without retain")
        }
        if let addressee, let device = topic.removingPrefix(commandPrefix(addressee)) {
            if accepts(ordersFor: addressee) { submit(message, to: device.description, at: addressee) }
            return
        }
        for topics in buckets {
            if let key = topic.removingPrefix("\(setPrefix)\(topics.bucket.name)/") {
                return topics.write(key, message)
            }
        }
        reject(
            message.topic,
            "unknown bucket, or no key; the buckets are " + buckets.map(\.bucket.name).joined(separator: ", "))
    }

    /// The gateway that a topic names takes its orders. If none of that name is online, the first by name does.
    private func accepts(ordersFor addressee: String) -> Bool {
        guard addressee != gateway else { return true }
        let peers = knownPeers()
        return !(peers.contains(addressee) && online.names.contains(addressee)) && online.isFirst(gateway, among: peers)
    }

    private func publish(_ outcome: CommandOutcome, of command: Command, at addressee: String) {
        link.sendOnce(
            topic: "\(link.topicRoot)covey-result/\(addressee)/\(command.device)",
            payload: OutcomeDocument(outcome, of: command).json)
    }

    /// An order for the alarms, an override, or a new limit.
    private func order(_ words: [String], for device: String, at addressee: String, topic: String) {
        Task {
            let revision = files.revision
            var refusal: OrderRefusal?
            do throws(CommandRefusal) {
                refusal =
                    device == AdjustmentOrder.device
                    ? await adjust(try AdjustmentOrder(words)) : await orders(try RuleOrder(words, for: device))
            } catch {
                refusal = .invalid(error.description)
            }
            let outcome =
                switch refusal {
                case nil: CommandOutcome(.done, await files.unsavedNotice(after: revision))
                case .invalid(let reason): CommandOutcome(.invalid, reason)
                case .protected(let reason): CommandOutcome(.failed, reason)
                }
            if case .invalid(let reason) = refusal { reject(topic, reason) }
            publish(outcome, of: Command(id: "", device: device, verb: words.first ?? ""), at: addressee)
        }
    }

    private func submit(_ message: Message, to device: String, at addressee: String) {
        let words = String(decoding: message.payload.prefix(1024), as: UTF8.self).split(whereSeparator: \.isWhitespace)
            .map(String.init)
        // Several boards may have a `pump`, and another one must not take its place.
        if addressee != gateway, let board = names.boards(with: device).first {
            let outcome =
                names.boards(with: device).contains(addressee)
                ? CommandOutcome(.failed, "it is wired to \(addressee), which is offline")
                : CommandOutcome(.invalid, "it is wired to \(board): publish to \(commandPrefix(board))\(device)")
            return publish(outcome, of: Command(id: "", device: device, verb: ""), at: addressee)
        }
        if [DeviceID.alarms.rawValue, AdjustmentOrder.device].contains(device)
            || words.first == "override" && words.count > 1
        {
            return order(words, for: device, at: addressee, topic: message.topic)
        }
        let answer = { @Sendable (command: Command, outcome: CommandOutcome) in
            if outcome.state == .invalid { reject(message.topic, outcome.reason ?? "") }
            publish(outcome, of: command, at: addressee)
        }
        do {
            let order = try CommandRequest(device: device, newID: .random(in: .min ... .max), payload: message.payload)
            commands.submit(order) { answer(order.command, $0) }
        } catch {
            answer(Command(id: "", device: device, verb: ""), CommandOutcome(.invalid, error.description))
        }
    }
}
