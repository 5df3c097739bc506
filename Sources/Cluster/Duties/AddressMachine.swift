/// Decides whether this board may hold the site's address. Pure. keepalived gives it to one of those that may.
///
/// | this board | may hold the address |
/// |---|---|
/// | has lost its broker | no |
/// | cannot write its card | only if no peer is ready: a gateway without its disk still uploads |
/// | has received no packet since it lost all peers | for 15 s |
///
/// keepalived takes the address whenever it hears no holder. That is right for a last survivor. But a board that can only send
/// would displace the holder, and so would one whose cable returns.
package struct AddressMachine: Sendable {
    /// What the gateway sees of its board.
    package struct Look: Sendable {
        let isBrokerConnected: Bool
        let hasDisk: Bool
        /// `true` if an interface has the address.
        let isHolder: Bool
        /// A counter of the interface in the address's network; `nil` if it is not known.
        let receivedPackets: UInt64?

        package init(isBrokerConnected: Bool, hasDisk: Bool, isHolder: Bool, receivedPackets: UInt64?) {
            self.isBrokerConnected = isBrokerConnected
            self.hasDisk = hasDisk
            self.isHolder = isHolder
            self.receivedPackets = receivedPackets
        }
    }

    package enum Lease: Sendable {
        /// That of the previous process counts until this one has had its chance.
        case unchanged
        /// For ``AddressMachine/leaseTime``. So the board keeps the address through a short restart of the gateway, and loses it
        /// when the gateway hangs.
        case renewed
        case revoked
    }

    private enum Reception {
        case withPeers
        /// The counter has had this value since the peers were lost.
        case unproven(since: Duration, packets: UInt64?)
        case proven
    }

    package static let leaseTime = Duration.seconds(15)
    /// A broker that is restarted, or a gateway that has just started, needs a moment to connect.
    private static let brokerPatience = Duration.seconds(2)
    /// Sensors with the keep-alive of the guide send within this time. Later ones still reach the board, and then end the doubt.
    private static let receptionPatience = Duration.seconds(15)

    private let startedAt: Duration
    private var connectedAt: Duration?
    private var reception = Reception.withPeers

    package init(now: Duration) { startedAt = now }

    /// Call it about four times a second. Returns the state for ``DutyMachine/Event/address(_:)``, and what becomes of the lease.
    package mutating func step(_ look: Look, duties: DutyMachine, now: Duration) -> (state: AddressState, lease: Lease)
    {
        if look.isBrokerConnected { connectedAt = now }
        let hasBroker = connectedAt.map { now - $0 < Self.brokerPatience } == true
        let canReceive = canReceive(look.receivedPackets, duties: duties, now: now)
        let state = AddressState(isHolder: look.isHolder, isReady: hasBroker && look.hasDisk && canReceive)
        guard connectedAt != nil || now - startedAt > Self.brokerPatience * 2 else { return (state, .unchanged) }
        let hasReadyPeer = duties.addressStates.dropFirst().contains(where: \.state.isReady)
        return (state, hasBroker && canReceive && (look.hasDisk || !hasReadyPeer) ? .renewed : .revoked)
    }

    private mutating func canReceive(_ packets: UInt64?, duties: DutyMachine, now: Duration) -> Bool {
        switch reception {
        case _ where !duties.presentPeers.isEmpty || duties.knownPeers.isEmpty: reception = .withPeers
        case .withPeers: reception = .unproven(since: now, packets: packets)
        case .unproven(let since, let earlier):
            if packets != nil, packets == earlier { return now - since < Self.receptionPatience }
            reception = .proven
        case .proven: break
        }
        return true
    }
}
