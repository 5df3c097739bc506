import Catalogue
import Duties
import Environment
import GatewayCore
import GatewaySetup
import Membership
import Model
import Plant
import Rules
import TOMLConfiguration

/// A gateway's part in the site.
struct Peers {
    var duties: DutyMachine
    var address: AddressMachine
    var alive: [String] = []
    var known: [String] = []
    /// The gateways whose boards have the virtual IP.
    var holders: [String] = []
    var receivedPackets: UInt64 = 0
    let wakeup = Wakeup()

    init(_ name: String, isAlone: Bool, now: Duration, random: inout SeededRandom) {
        duties = DutyMachine(name: name, run: random.next(), isAlone: isAlone, now: now)
        address = AddressMachine(now: now)
    }
}

extension Gateway {
    /// Returns `false` if the peer cannot be reached.
    @discardableResult
    func send(to address: PeerAddress, _ arrive: @escaping (Gateway) -> Void) -> Bool {
        guard !site.outages.contains(.boards),
            let peer = site.boards.first(where: { $0.peerAddress == address })?.gateway
        else { return false }
        peer.schedule { arrive(peer) }
        return true
    }

    /// The channels of the duties and the rules work only between gateways that take each other for alive.
    func send(to name: String, _ arrive: @escaping (Gateway) -> Void) {
        guard peers.alive.contains(name), let peer = site.boards.first(where: { $0.name == name }) else { return }
        send(to: peer.peerAddress) { [sender = board.name] in if $0.peers.alive.contains(sender) { arrive($0) } }
    }

    func step(duties event: DutyMachine.Event) {
        let revision = peers.duties.revision
        for directive in peers.duties.step(event, now: uptime) {
            switch directive {
            case .send(let bytes, let peer):
                send(to: peer) { [name = board.name] in $0.step(duties: .message(bytes, from: name)) }
            case .begin(let duty): trace("takes \(duty.name)")
            case .end(let duty): trace("gives up \(duty.name)")
            }
        }
        if peers.duties.revision != revision { wakeRules(by: uptime) }
        guard let next = peers.duties.nextTick else { return }
        peers.wakeup.set(next, keepsEarlier: true, now: uptime, schedule: schedule) { [self] in step(duties: .tick) }
    }

    func followPeers() {
        guard let members = core.cluster?.membership.members else { return }
        let alive = members.filter(\.state.isPresent).map(\.identity.name).sorted()
        let known = members.map(\.identity.name).sorted()
        if (alive, known) != (peers.alive, peers.known) {
            (peers.alive, peers.known) = (alive, known)
            step(duties: .peers(alive: alive, known: known))
        }
        for peer in site.gateways where peer !== self { tell(peer.board.name) }
        if site.hasAddress { followAddress() }
    }

    /// Stands for the exchange of the catalogue and of the devices' owners.
    private func tell(_ peer: String) {
        let (name, declarations) = (board.name, storedCatalogue.declarations)
        send(to: peer) { [ownership = names.ownerships[name]] peer in
            peer.names.set(ownership, of: name)
            peer.board.save { $0.ownerships[name] = ownership }
            if peer.storedCatalogue.declarations != declarations { peer.changeDeclarations { $0.merge(declarations) } }
        }
    }

    private func followAddress() {
        let isAlone = peers.duties.presentPeers.isEmpty && !peers.duties.knownPeers.isEmpty
        let clients = board.broker.connections.filter { !$0.client.hasPrefix("covey") }
        // Devices ask for the address, or send to it, every few seconds.
        if site.hasWiFi { peers.receivedPackets += 1 }
        if isAlone, clients.contains(where: \.works) { step(rules: .answered) }
        let own = links.first { $0.name == SiteConfiguration.brokerName }
        let look = AddressMachine.Look(
            isServing: own?.connects ?? 1 > 0, handling: own?.isStoring ?? true ? .storing : .waiting,
            hasDisk: !board.card.isReadOnly, isHolder: site.keepalived.isMaster(board.index),
            receivedPackets: isAlone ? peers.receivedPackets : nil, hasClients: isAlone && !clients.isEmpty)
        let (state, lease) = peers.address.step(look, duties: peers.duties, now: uptime)
        step(duties: .address(state))
        if peers.address.priority != .inherited {
            site.keepalived.areSenior[board.index] = peers.address.priority == .senior
        }
        let end = site.timeline.now + Site.setUpTime + AddressMachine.leaseTime
        if lease != .unchanged { site.keepalived.leases[board.index] = lease == .renewed ? end.nanoseconds : 0 }
        let holders = peers.duties.addressStates.filter(\.state.isHolder).map(\.gateway).sorted()
        let former = exchange(&peers.holders, with: holders)
        guard holders.contains(where: { !former.contains($0) }) else { return }
        trace("finds the virtual IP at \(holders)")
        relays.connection?.close()
    }

    /// Returns `true` for a broker of the site while another one is known to have the address.
    func hasLostAddress(_ broker: String) -> Bool {
        let brokers = peers.holders.map {
            $0 == board.name ? SiteConfiguration.brokerName : BrokerConfiguration.name(ofPeer: $0)
        }
        return !brokers.isEmpty && !brokers.contains(broker)
    }
}
