// Pure.
package import Devices
package import GatewayCore
package import GatewaySetup
import Environment
import LogFormat
import MQTTLink
import MQTTSession
package import Model
import RingLog
package import SharedFeeds
import TOMLConfiguration

/// What becomes of each message of one batch. The gateway and the simulator take it through the same steps:
///
/// 1. ``BatchPlanner/route(_:times:stored:usesStamps:in:)`` finds the routes and devices.
/// 2. ``offers(isShared:sharesGuesses:)`` and ``share(by:isShared:)`` leave to peers what those store.
/// 3. ``BatchPlanner/assign(_:series:)`` gives each device its ``shares``, and ``complete(_:_:)`` takes the readings.
/// 4. ``submission(session:broker:)`` is the commit, with the marks and stamps that identify a repetition.
package struct BatchPlan: Sendable {
    /// The messages of one device.
    package struct Share: Sendable {
        package let device: DeviceID
        /// The route of the first message, whose element makes the device if it is new.
        package let route: BrokerRoute
        package var messages: [RoutedMessage]
    }

    /// A message of the batch that another gateway stores.
    package struct PeerMessage: Sendable {
        package let device: DeviceID
        package let topic: String
        package let uptime: Microseconds
    }

    /// What the shell must do besides the commit.
    package enum Directive: Sendable {
        /// Publish this question to a Sparkplug node.
        case request(Message)
        /// The will of a device has said this.
        case presence(DeviceID, isOnline: Bool)
        case report([SourceReport])
        /// Log it. It is counted already.
        case rejected(DeviceID, Rejection)
        /// Remember a message that no device has got.
        case unrouted(Message, Rejection)
        case activeOnPeer(DeviceID)
    }

    /// The messages on their routes. After the sharing, only those are left that this gateway processes.
    package internal(set) var claims: [Claim] = []
    /// In the order of the devices' first messages, so that equal input gives equal logs.
    package private(set) var shares: [Share] = []
    /// Only devices that may drop values have entries here.
    package private(set) var peerMessages: [PeerMessage] = []
    package internal(set) var twins: [Twin] = []

    let usesStamps: Bool
    /// When this gateway has taken the messages over from another; `nil` for a batch of its own link.
    let takenOverAt: Microseconds?
    var directives: [Directive] = []
    /// The messages that found no device. They count unless they turn out to be repetitions.
    var unrouted: [(place: Int, rejection: Rejection)] = []
    /// The stamp of each message, on each route that this gateway processes.
    private var stamps: [[StampMark]]

    private let messages: [InboundMessage]
    private var indexes: [DeviceID: Int] = [:]
    /// The readings of each message in the batch, of all its devices.
    private var readings: [[Reading]]
    private var counts: [(device: DeviceID, counts: StreamCounts)] = []
    /// The indexes of the claims that were offered for sharing.
    private var offered: [Int] = []
    /// The places of the messages that other gateways process completely. They get no marks here.
    private var stoodBy: Set<Int> = []
    /// The places of the messages that this gateway has stored before.
    private var repeated: Set<Int> = []

    init(_ messages: [InboundMessage], usesStamps: Bool) {
        self.messages = messages
        self.usesStamps = usesStamps
        takenOverAt = nil
        readings = Array(repeating: [], count: messages.count)
        stamps = Array(repeating: [], count: messages.count)
    }

    /// Begins at step 3, with messages that another gateway should have processed. A reload may have removed their
    /// routes, but they have arrived when those existed.
    package init(takingOver taken: [SharedMessage], at now: Microseconds) {
        messages = []
        usesStamps = false
        takenOverAt = now
        readings = Array(repeating: [], count: taken.count)
        stamps = Array(repeating: [], count: taken.count)
        claims = taken.enumerated().map { $1.claim.with(place: $0) }
    }

    /// `true` if several entries read one message, so that the series in use decide between them.
    package var hasOverlaps: Bool { claims.contains { !$0.readers.isEmpty } }

    package mutating func takeDirectives() -> [Directive] { exchange(&directives, with: []) }

    // MARK: Sharing

    /// Returns the claims about which the ``SharedBroker`` decides. Retained messages are no readings, so each gateway
    /// rejects and counts its own.
    ///
    /// - Parameter sharesGuesses: `true` if other gateways may process messages without stamps.
    package mutating func offers(isShared: Bool, sharesGuesses: Bool) -> [SharedMessage] {
        offered = claims.indices.filter { index in
            !claims[index].inbound.message.isRetained
                && (sharesGuesses || usesStamps && claims[index].inbound.stamp != nil)
        }
        return offered.map { claims[$0].shared(isCompared: isShared, usesStamps: usesStamps) }
    }

    /// Removes the claims that this gateway does not process.
    ///
    /// - Parameter decisions: One for each offer.
    package mutating func share(by decisions: [SharedDecision], isShared: Bool) {
        var others: Set<Int> = []
        var devicesOnPeers: Set<DeviceID> = []
        for (index, decision) in zip(offered, decisions) where decision != .process {
            let claim = claims[index]
            others.insert(index)
            stoodBy.insert(claim.place)
            if claim.inbound.isFurtherCopy { continue }
            if decision == .duplicate, claim.inbound.stamp != nil, claim.inbound.isRedelivery || !isShared {
                if repeated.insert(claim.place).inserted { countDuplicate(claim.device ?? Ledger.unrouted) }
            } else if isShared, !claim.route.topic.isImplied || claim.inbound.message.presence == nil {
                devicesOnPeers.formUnion(claim.deaths + [claim.device].compactMap(\.self))
                let mayDropValues =
                    claim.route.device.rules.mayDropValues || claim.readers.contains(where: \.rules.mayDropValues)
                guard let device = claim.device, mayDropValues else { continue }
                peerMessages.append(
                    PeerMessage(device: device, topic: claim.inbound.message.topic, uptime: claim.time.timestamp.uptime)
                )
            }
        }
        guard !others.isEmpty else { return }
        claims = claims.indices.filter { !others.contains($0) }.map { claims[$0] }
        stoodBy.subtract(claims.lazy.map(\.place))
        directives += devicesOnPeers.sorted().map(Directive.activeOnPeer)
    }

    // MARK: Decoding

    mutating func rejectUnrouted() {
        for (place, rejection) in exchange(&unrouted, with: []) where !repeated.contains(place) {
            reject(rejection, of: Ledger.unrouted)
            directives.append(.unrouted(messages[place].message, rejection))
        }
    }

    /// Most devices have one message in a batch.
    mutating func reserveShares() {
        let count = min(claims.count, Limits.devices)
        indexes.reserveCapacity(count)
        shares.reserveCapacity(count)
    }

    mutating func add(_ message: consuming RoutedMessage, for device: DeviceID, on route: BrokerRoute) {
        if let index = indexes[device] { return shares[index].messages.append(message) }
        indexes[device] = shares.count
        shares.append(Share(device: device, route: route, messages: [message]))
    }

    mutating func add(_ mark: StampMark, at place: Int) {
        if stamps[place].isEmpty { stamps[place] = [mark] } else { stamps[place].append(mark) }
    }

    /// Removes and returns the ``shares``, and frees the claims, which the commit does not need.
    package mutating func takeShares() -> [Share] {
        claims = []
        indexes = [:]
        return exchange(&shares, with: [])
    }

    package mutating func complete(_ share: Share, _ outcome: DeviceOutcome) {
        for index in share.messages.indices { add(outcome.readings(ofInput: index), at: share.messages[index].place) }
        let lost = StreamCounts(lostIn: outcome.counts)
        if lost.received > 0 { counts.append((share.device, lost)) }
    }

    package mutating func add(_ new: ArraySlice<Reading>, at place: Int) {
        // A slice that is its whole array is not copied.
        if readings[place].isEmpty { readings[place] = Array(new) } else { readings[place] += new }
    }

    mutating func countDuplicate(_ device: DeviceID) {
        var duplicate = StreamCounts()
        duplicate.received = 1
        duplicate.duplicate = 1
        counts.append((device, duplicate))
    }

    mutating func reject(_ rejection: Rejection, of device: DeviceID) {
        var rejected = StreamCounts()
        rejected.received = 1
        rejected.rejected.add(1, for: rejection.reason.rawValue)
        counts.append((device, rejected))
        directives.append(.rejected(device, rejection))
    }

    // MARK: The commit

    /// - Parameter session: The core's present name of the link's session; `nil` for a takeover, which has no marks.
    package func submission(session: String?, broker: String) -> Submission {
        var entries: [Entry] = []
        entries.reserveCapacity(readings.count)
        for place in readings.indices {
            let mark = session.flatMap { self.mark(at: place, session: $0) }
            guard !readings[place].isEmpty || mark != nil || !stamps[place].isEmpty else { continue }
            entries.append(readings[place], mark: mark, stamps: stamps[place], of: broker)
        }
        return Submission(entries: entries, counts: counts, window: .zero)
    }

    private func mark(at place: Int, session: String) -> DeliveryMark? {
        // QoS 0 has no acknowledgements, and so no redeliveries.
        guard !usesStamps || messages[place].stamp == nil, messages[place].qos > 0, !stoodBy.contains(place) else {
            return nil
        }
        return DeliveryMark(
            session: session, message: messages[place].messageID, hash: messages[place].message.deliveryHash)
    }
}
