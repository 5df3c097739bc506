import Firmware
import Model

/// The TCP connection of an MQTT client. Packets wait while the network is down, until either side gives up.
final class Connection: DeviceConnection {
    private static let latency: Duration = .milliseconds(5)

    let client: String
    let will: Publication?
    unowned let broker: Broker
    private(set) var isOpen: Bool = true
    private(set) var hasSession: Bool = false
    private let keepAlive: Duration
    private let timeline: Timeline
    /// Returns the broker that answers at the client's address now.
    private let route: () -> Broker?
    private var receive: ((Broker.Delivery) -> Void)?
    private var workedAt: Duration
    /// The packets of both directions that wait for the network.
    private var waiting: [() -> Void] = []

    /// Returns `nil` if no broker answers.
    init?(
        client: String, keepAlive: Duration, will: Publication? = nil, isPersistent: Bool = false,
        timeline: Timeline, route: @escaping () -> Broker?, receive: @escaping (Broker.Delivery) -> Void
    ) {
        guard let broker = route() else { return nil }
        (self.client, self.keepAlive, self.will, self.broker) = (client, keepAlive, will, broker)
        self.timeline = timeline
        self.route = route
        self.receive = receive
        workedAt = timeline.now
        hasSession = broker.accept(self, isPersistent: isPersistent)
    }

    var works: Bool { isOpen && route() === broker && broker.has(self) }
    var isSilentForBroker: Bool { timeline.now - workedAt >= keepAlive * 3 / 2 }

    func advance() {
        guard !works else {
            workedAt = timeline.now
            for packet in exchange(&waiting, with: []) { packet() }
            return
        }
        // A machine that does not know the connection resets it at the next ping.
        let patience = route() == nil ? keepAlive * 3 / 2 : keepAlive / 2
        if timeline.now - workedAt >= patience { abandon() }
    }

    func send(_ packet: @escaping (Broker) -> Void) {
        if isOpen, !works, route() != nil { return abandon() }
        transmit { [broker] in packet(broker) }
    }

    func subscribe(to filter: String) { send { [client] in $0.subscribe(client, to: [filter], wantsRetained: true) } }
    func publish(_ publication: Publication) { send { $0.publish(publication) } }

    func sendToClient(_ delivery: Broker.Delivery) { transmit { [weak self] in self?.receive?(delivery) } }

    func close() {
        if works { timeline.schedule(after: Self.latency) { [self] in broker.close(self, sendsWill: false) } }
        abandon()
    }

    func abandon() {
        (isOpen, receive, waiting) = (false, nil, [])
    }

    private func transmit(_ packet: @escaping () -> Void) {
        guard isOpen else { return }
        guard works, waiting.isEmpty else { return waiting.append(packet) }
        timeline.schedule(after: Self.latency) { [self] in if broker.has(self) { packet() } }
    }
}
