import Duties
import Environment
import GatewayLog
import Glibc
import Logging
import Model
import Posix
import Supervision
import Synchronization
import TOMLConfiguration

/// The shell of ``AddressMachine``. It follows the site's address, and tells keepalived whether this board may hold it.
///
/// The lease is a file with a number: the uptime in seconds until which the board may hold the address. A second file
/// exists while the board is senior.
final class AddressWatcher: Sendable {
    private struct State {
        var holders: [String] = []
        var changedAt: Duration
        var movedAt: UnixTime?
        var awaitsPacket = false
        var isLeaving = false
    }

    /// Longer than a move, and than the start of keepalived.
    private static let conditionPatience = Duration.seconds(15)
    /// A broker counts as silent after 5 to 10 s. It may only wait for a worn card, and a move costs the sensors their
    /// connections.
    private static let stallPatience: Duration = .seconds(7)
    private static let askInterval = Duration.seconds(2)
    /// Nothing announces that keepalived has moved the address.
    private static let pollInterval = Duration.milliseconds(250)

    /// Has an element when a sensor has answered a gateway that has no peers.
    let answers = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
    /// Has an element when another board has got the address. Connections to the address must be made anew then.
    let moves = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
    private let site: SiteSurroundings
    private let brokers: AddressHolders
    private let broker: BrokerWatcher
    private let setup: SetupWatcher
    private let isBrokerRead: @Sendable () -> Bool
    private let state: Mutex<State>

    init(
        _ site: SiteSurroundings, brokers: AddressHolders, broker: BrokerWatcher, setup: SetupWatcher,
        isBrokerRead: @escaping @Sendable () -> Bool
    ) {
        self.site = site
        self.brokers = brokers
        self.broker = broker
        self.setup = setup
        self.isBrokerRead = isBrokerRead
        state = Mutex(State(changedAt: site.clock.uptime))
    }

    /// The gateways whose boards have the address.
    var holders: [String] { state.withLock { $0.holders } }

    func holds(broker name: String) -> Bool { brokers.holders.contains(name) }

    /// When this gateway last saw the address move.
    var movedAt: UnixTime? { state.withLock { $0.movedAt } }

    /// `true` if this board has received no packet since it has no peers, and so does not take the address.
    var awaitsPacket: Bool { state.withLock { $0.awaitsPacket } }

    var conditions: [Condition] {
        guard let address = site.context.configuration.site?.address?.host else { return [] }
        // Gateways of one name exchange no reports, so the holder is not known.
        guard site.link.ambiguousNames.isEmpty else { return [] }
        let state = state.withLock(\.self)
        guard state.holders.count != 1, site.clock.uptime - state.changedAt > Self.conditionPatience else { return [] }
        let cause = state.awaitsPacket ? ", as this board has no peer and receives nothing from the network" : ""
        return [
            state.holders.isEmpty
                ? Condition(.siteAddressUnheld, address, "no gateway has the site's virtual IP \(address)" + cause)
                : Condition(
                    .siteAddressDoubled, address,
                    "\(state.holders.joined(separator: " and ")) have the site's virtual IP \(address)")
        ]
    }

    func run(handling: () async -> BrokerProgress) async throws {
        var machine = AddressMachine(now: site.clock.uptime)
        var lease: Int64?
        var priority: AddressMachine.Priority = .inherited
        var hasBroker = false
        var answeredAt = site.clock.uptime
        var clients = AddressClients()
        var askedAt: Duration?
        defer { _ = clients.takeAnswer() }
        var hasAddress = false
        let changes = site.configurationChanges()
        while await changes.next(every: hasAddress ? Self.pollInterval : nil) {
            let configuration = site.context.configuration
            let now = site.clock.uptime
            if !hasAddress { state.withLock { $0.changedAt = now } }
            hasAddress = configuration.site?.address != nil
            setup.followLease()
            guard let address = configuration.site?.address?.host else {
                if lease.take() != nil { unlink(BrokerSetup.leaseFile(of: configuration)) }
                site.duties.handle(.address(AddressState()))
                brokers.holders = []
                continue
            }
            let stage = stage(of: await handling())
            // Without a set-up nobody is expected to have the address, and that has its own condition.
            if !setup.isSetUp || !setup.watchesRightInterface { state.withLock { $0.changedAt = now } }
            if broker.isSilent {
                hasBroker = hasBroker && now - answeredAt < Self.stallPatience
            } else {
                answeredAt = now
                // Once the broker has the gateway's session, it keeps the messages while that connection is renewed.
                hasBroker = isBrokerRead() || hasBroker && broker.isConnected
            }
            let hasDisk = await site.hasDisk
            let duties = site.duties.machine
            let interfaces = FoundInterface.all.filter(\.hasLink)
            // Only a board without peers needs other signs of its network.
            let isAlone = duties.presentPeers.isEmpty && !duties.knownPeers.isEmpty
            if !isAlone {
                askedAt = nil
            } else if askedAt.map({ now - $0 >= Self.askInterval }) != false {
                if clients.takeAnswer(), askedAt != nil { answers.offer(()) }
                clients.read(host: address, port: configuration.site?.address?.port ?? 0)
                clients.ask()
                askedAt = now
            }
            let look = AddressMachine.Look(
                isServing: hasBroker && setup.watchesRightInterface, handling: stage, hasDisk: hasDisk,
                isSetUp: setup.isSetUp,
                isHolder: interfaces.contains { $0.host == address },
                receivedPackets: isAlone ? interfaces.first { $0.isNeighbour(address) }?.receivedPackets : nil,
                hasClients: isAlone && !clients.isEmpty)
            let wasStarting = !machine.hasBegunToStore
            let decision = machine.step(look, duties: duties, now: now)
            if wasStarting, hasBroker { state.withLock { $0.changedAt = now } }
            state.withLock { $0.awaitsPacket = machine.awaitsPacket(now: now) }
            if exchange(&priority, with: machine.priority) != machine.priority {
                let file = BrokerSetup.seniorityFile(of: BrokerSetup.leaseFile(of: configuration))
                if priority == .senior { _ = write("", to: file) } else { unlink(file) }
            }
            site.duties.handle(.address(decision.state))
            let states = site.duties.machine.addressStates
            follow(states.filter(\.state.isHolder).map(\.gateway).sorted(), at: address, now: now)
            guard decision.lease != .unchanged else { continue }
            let uptime = site.clock.timestamp.uptime.rawValue / 1_000_000
            let end = decision.lease == .renewed ? uptime + AddressMachine.leaseTime.components.seconds : 0
            if end != lease, write("\(end)\n", to: BrokerSetup.leaseFile(of: configuration)) { lease = end }
        }
    }

    private func stage(of handling: BrokerProgress) -> AddressMachine.Handling {
        if state.withLock({ $0.isLeaving }) { return .draining }
        return handling.isStoring ? .storing : .waiting
    }

    /// Gives the address up for good. Returns `true` when the messages of this board's broker are stored, or `false`
    /// after ``BrokerDrain/timeLimit``.
    func handOver(handling: () async -> BrokerProgress) async throws -> Bool {
        guard let address = site.context.configuration.site?.address?.host else { return true }
        state.withLock { $0.isLeaving = true }
        var drain = BrokerDrain(now: site.clock.uptime)
        while true {
            let handling = await handling()
            let outcome = drain.step(
                isHolder: FoundInterface.all.contains { $0.host == address },
                isIdle: isBrokerRead() && handling.waiting == 0, messages: handling.messages, now: site.clock.uptime)
            switch outcome {
            case nil: try await site.clock.sleep(for: .milliseconds(250))
            case .drained: return true
            case .timedOut:
                site.log.line(
                    .warning, source: "site drain",
                    "leaving although this board's broker may have or get messages: check that all sensors send to \(address), and restart this gateway to read the rest"
                )
                return false
            }
        }
    }

    private func follow(_ holders: [String], at address: String, now: Duration) {
        let names = holders.map {
            $0 == site.gateway ? SiteConfiguration.brokerName : BrokerConfiguration.name(ofPeer: $0)
        }
        brokers.holders = Set(names)
        let before = self.holders
        guard holders != before else { return }
        let isNew = holders.contains { !before.contains($0) }
        state.withLock { [wall = site.clock.timestamp.wall] state in
            state.holders = holders
            state.changedAt = now
            if isNew { state.movedAt = wall }
        }
        let place = holders.isEmpty ? "no gateway" : holders.joined(separator: " and ")
        site.log.line(.notice, source: "site address", burst: 10, "the site's virtual IP \(address) is at \(place)")
        // After a partition this gateway may be connected to the board that has given it up.
        if isNew || holders.count == 1 && site.duties.machine.presentPeers.contains(where: before.contains) {
            moves.offer(())
        }
    }

    /// The folder is in memory, so this needs no sync and does not block.
    private func write(_ text: String, to path: String) -> Bool {
        let new = path + ".new"
        let descriptor = open(new, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
        defer { if descriptor >= 0 { close(descriptor) } }
        if descriptor >= 0, Glibc.write(descriptor, text, text.utf8.count) == text.utf8.count, rename(new, path) == 0 {
            return true
        }
        site.log.line(.error, source: "site lease", "\(path) cannot be written: \(String(cString: strerror(errno)))")
        return false
    }
}
