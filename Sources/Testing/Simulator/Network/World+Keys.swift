import Environment
import GatewayCore
import KeySelection
import Membership
import Model

/// Rotation of the cluster key while gateways start, crash and are partitioned. Nothing is encrypted: a message ends
/// with the id of its key, and only gateways that have this key accept it.
extension World {
    var hasKeys: Bool { scenario.faults.contains(.keyRotation) && gateways.count > 1 }

    private static let keyBytes = 4

    /// Replaces the hash that the daemon uses as the id of a key.
    static let identifyKey: @Sendable ([UInt8]) -> UInt32 = { bytes in
        bytes.reduce(0x811C_9DC5) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
    }

    /// The key with which the operator set up all gateways.
    static let firstKeys: KeyState = {
        let bytes = [UInt8](repeating: 7, count: KeySecret.byteCount)
        return KeyState(keys: [KeySecret(id: identifyKey(bytes), bytes: bytes)])
    }()

    /// Starts a key rotation. If one is under way, aborts it in one of four cases.
    func rotateKey(at gateway: SimulatedGateway, skipping: [NodeID] = []) {
        guard let rotation = gateway.process?.core.cluster?.keyRotation, gateway.parked == nil else { return }
        let kind = FaultKind.keyRotation.rawValue
        if rotation.wanted.isChanging {
            guard streams.faults[kind].isOne(in: 4) else { return }
            traceLine("gateway \(gateway.index) aborts the key rotation")
            return step(gateway, .keys(.abort))
        }
        guard rotation.refusal == nil else { return }
        let bytes = (0..<KeySecret.byteCount).map { _ in UInt8(streams.faults[kind].draw(0, 255)) }
        let key = KeySecret(id: Self.identifyKey(bytes), bytes: bytes)
        traceLine("gateway \(gateway.index) starts a rotation to the key \(key.id)")
        step(gateway, .keys(.begin(key, skipping: skipping)))
        if gateway.process?.core.cluster?.keyRotation?.wanted.isChanging ?? false { countFault(.keyRotation) }
    }

    // MARK: On the disk

    /// Loads the keys that a new process finds on its disk.
    func loadKeys(of gateway: SimulatedGateway) {
        guard hasKeys else { return }
        gateway.link = KeySelector(gateway.keys.keys.map(\.id))
        gateway.installed = gateway.keys.keys.map(\.id)
        gateway.streamKeys = [:]
        step(gateway, .keysLoaded(gateway.keys))
    }

    /// Copies the keys of another gateway to a replaced card, as the operator would.
    func giveKeys(to gateway: SimulatedGateway) {
        guard let other = gateways.first(where: { $0.index != gateway.index && !$0.hasLeft }) else { return }
        gateway.keys = KeyState(keys: other.keys.keys)
    }

    /// Stores keys. The key file is replaced atomically, so that a crash leaves the old one or the new one.
    func storeKeys(_ keys: KeyState, version: UInt64, of gateway: SimulatedGateway) {
        guard time >= gateway.refusesUntil else {
            return step(gateway, .keysStored(version: version, failure: "No space left on device"))
        }
        if !has(.forgottenKey) { gateway.keys = keys }
        gateway.installed = keys.keys.map(\.id)
        gateway.streamKeys = [:]
        step(gateway, .keysStored(version: version, failure: nil))
    }

    // MARK: On the way

    /// Returns a copy of the datagram for each key that the peer may use.
    func sealed(datagram bytes: [UInt8], from gateway: SimulatedGateway, to peer: PeerAddress) -> [[UInt8]] {
        guard hasKeys else { return [bytes] }
        return gateway.link.keysForDatagram(to: peer, now: now(gateway)).map { Self.seal(bytes, under: $0) }
    }

    /// Marks a frame with the key of its stream, which stays the same until the stream ends.
    func sealed(frame bytes: [UInt8], from gateway: SimulatedGateway, to peer: PeerAddress) -> [UInt8] {
        guard hasKeys else { return bytes }
        let key = gateway.streamKeys[peer] ?? gateway.link.keyForStream(to: peer, now: now(gateway))
        gateway.streamKeys[peer] = key
        return Self.seal(bytes, under: key)
    }

    private static func seal(_ bytes: [UInt8], under key: UInt32) -> [UInt8] {
        bytes + (0..<keyBytes).map { UInt8(truncatingIfNeeded: key >> UInt32(8 * $0)) }
    }

    /// Returns the message without its key id; `nil` if the gateway does not have the key.
    func opened(_ bytes: [UInt8], from sender: Int, by gateway: SimulatedGateway) -> [UInt8]? {
        guard hasKeys else { return bytes }
        let key = bytes.suffix(Self.keyBytes).reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        guard gateway.process != nil, gateway.installed.contains(key) else { return nil }
        gateway.link.received(from: addresses[sender], under: key, now: now(gateway))
        return Array(bytes[..<(bytes.count - Self.keyBytes)])
    }

    /// Forgets the key of a lost stream to `peer`. The next stream may use another key.
    func lostStream(of gateway: SimulatedGateway, to peer: PeerAddress) {
        guard hasKeys else { return }
        gateway.streamKeys[peer] = nil
        gateway.link.lostStream(to: peer)
    }

    // MARK: In the end

    /// The reason why a key rotation is not complete; `nil` if all gateways have the same single key.
    var openKeyChange: String? {
        guard hasKeys else { return nil }
        let first = present.first { !isHeldUp($0) }?.keys.keys.map(\.id)
        for gateway in present {
            guard let state = gateway.process?.core.cluster?.keyRotation?.state else {
                return "gateway \(gateway.index) has no keys"
            }
            let ids = state.keys.map(\.id)
            if ids != gateway.keys.keys.map(\.id) {
                return "gateway \(gateway.index) uses \(ids), and its disk has \(gateway.keys.keys.map(\.id))"
            }
            if isHeldUp(gateway) { continue }
            if state.isChanging || ids.count != 1 || ids != first {
                return "gateway \(gateway.index) has \(ids), \(state.rotation.map { "\($0.stage)" } ?? "no change")"
            }
        }
        return nil
    }

    /// `true` if the rotation waits only for gateways that are gone for good, such as one whose card was replaced. The
    /// new key is in use then, and the rotation ends when the cluster forgets those gateways.
    private func isHeldUp(_ gateway: SimulatedGateway) -> Bool {
        guard let rotation = gateway.process?.core.cluster?.keyRotation, let stage = rotation.state.rotation?.stage
        else {
            return false
        }
        let nodes = present.compactMap { $0.process?.core.cluster?.node }
        return stage == .using && !rotation.waitsFor.isEmpty && !rotation.waitsFor.contains { nodes.contains($0.node) }
    }

    /// Excludes lost gateways from the rotation, as an operator does who sees in the status that it waits for them.
    private func skipLostGateways() {
        let nodes = present.compactMap { $0.process?.core.cluster?.node }
        for gateway in present {
            let lost =
                gateway.process?.core.cluster?.keyRotation?.waitsFor.map(\.node).filter { !nodes.contains($0) } ?? []
            if !lost.isEmpty { step(gateway, .keys(.skip(lost))) }
        }
    }

    /// If all cards were replaced during a rotation, each gateway has got both keys and none knows of the rotation. The
    /// operator begins another one.
    private func repeatForgottenRotation() {
        guard hasKeys, let first = present.first, first.keys.keys.count > 1,
            present.allSatisfy({ $0.history.wasRolledBack && $0.keys.rotation == nil })
        else { return }
        // `covey key rotate` refuses while a replaced card is missing, and advises `covey forget`.
        let nodes = present.compactMap { $0.process?.core.cluster?.node }
        for (node, _) in first.process?.core.missingMembers ?? [] where !nodes.contains(node) {
            step(first, .keys(.drop(node)))
        }
        let members = first.process?.core.cluster?.membership.members.map(\.node) ?? []
        rotateKey(at: first, skipping: members.filter { !nodes.contains($0) })
    }

    /// The only card with the new key was lost before a peer had fetched it. The operator aborts that rotation.
    private func abortRotationWithoutKey() {
        guard hasKeys, let first = present.first,
            present.allSatisfy({ $0.process?.core.cluster?.keyRotation?.state.rotation?.stage == .lacking })
        else { return }
        step(first, .keys(.abort))
    }

    func checkKeys() {
        abortRotationWithoutKey()
        repeatForgottenRotation()
        skipLostGateways()
        waitUntil(within: Self.keyTime) { $0.openKeyChange == nil }
        guard let text = openKeyChange else { return }
        for gateway in present {
            guard let rotation = gateway.process?.core.cluster?.keyRotation else { continue }
            traceLine(
                "gateway \(gateway.index) has the keys \(rotation.state.keys.map(\.id)), waits for \(rotation.waitsFor)"
            )
        }
        fail(.keysAgree, nil, text)
    }

    private static let keyTime = 300 * SimulatedTime.second
}
