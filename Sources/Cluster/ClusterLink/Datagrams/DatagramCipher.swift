package import Model
import Synchronization
import TLS

/// Seals datagrams to peers and opens theirs.
///
/// | byte | meaning |
/// |---|---|
/// | 0 | 0xC1: version 1 |
/// | 1–4 | id of the group key, little-endian, as all numbers |
/// | 5–20 | node id of the sender |
/// | 21–28 | start id of the sender |
/// | 29–36 | number of the datagram, from 0, never repeated in one run |
/// | 37– | ChaCha20-Poly1305: ciphertext and 16 bytes of tag; the bytes before are authenticated with it |
///
/// The key is HKDF-SHA256 of group key, node id and start id, so that another run can use the same numbers. The nonce
/// is the number. A holder of the group key can send in the name of any gateway: holders are trusted.
package final class DatagramCipher: Sendable {
    static let version: UInt8 = 0xC1
    static let headerBytes = 37
    package static let overhead = headerBytes + ChaCha20Poly1305.tagBytes
    /// Remembered senders, counted by run. When there are more, the one that has been silent for longest is forgotten.
    /// An old datagram of a forgotten sender may then be opened once more. This has no effect, as the state machines
    /// tolerate repeated messages.
    static let maxSenders = 1024

    /// The sender that a datagram names. The key depends on it.
    struct Sender: Hashable {
        let node: NodeID
        let start: StartID

        var context: [UInt8] {
            var bytes: [UInt8] = []
            for part in [node.high, node.low, start.rawValue] { bytes.append(fixed: part) }
            return bytes
        }
    }

    /// The reason why a datagram was ignored.
    package enum Failure: String, Error, CaseIterable, Sendable {
        case notOurs = "not a datagram of a covey"
        case unknownKey = "sealed with a key that is not known here"
        case forged = "not what its sender sealed"
        case replayed = "seen before, or too old"
        case echo = "from this gateway itself"
    }

    private struct Known {
        let key: [UInt8]
        var window = ReplayWindow()
        var lastReceived: UInt64 = 0
    }

    private struct State {
        var ring: KeyRing
        /// Keys for sealing, by the id of the group key.
        var keys: [UInt32: [UInt8]]
        var number: UInt64 = 0
        var received: UInt64 = 0
        var known: [UInt32: [Sender: Known]] = [:]
    }

    private let own: Sender
    private let state: Mutex<State>

    package init(_ ring: KeyRing, node: NodeID, start: StartID) {
        own = Sender(node: node, start: start)
        state = Mutex(State(ring: ring, keys: Self.keys(ring, own)))
    }

    /// Installs other keys. The numbers continue, and senders under remaining keys stay known.
    package func install(_ ring: KeyRing) {
        state.withLock { state in
            state.ring = ring
            state.keys = Self.keys(ring, own)
            state.known = state.known.filter { ring.key($0.key) != nil }
        }
    }

    var keys: KeyRing { state.withLock { $0.ring } }

    private static func key(_ group: GroupKey, _ sender: Sender) -> [UInt8] {
        group.derived(for: "covey datagram 1", context: sender.context)
    }

    private static func keys(_ ring: KeyRing, _ sender: Sender) -> [UInt32: [UInt8]] {
        Dictionary(ring.keys.map { ($0.id, key($0, sender)) }, uniquingKeysWith: { first, _ in first })
    }

    /// - Parameter wanted: The id of the key to seal with. By default, and if there is no such key, the primary key is
    ///   used.
    package func seal(_ payload: [UInt8], with wanted: UInt32? = nil) -> [UInt8] {
        let (key, keyID, number) = state.withLock { state in
            defer { state.number += 1 }
            if let wanted, let key = state.keys[wanted] { return (key, wanted, state.number) }
            let first = state.ring.primary
            return (state.keys[first.id] ?? Self.key(first, own), first.id, state.number)
        }
        var bytes = [Self.version]
        bytes.reserveCapacity(payload.count + Self.overhead)
        bytes.append(fixed: keyID)
        bytes.append(contentsOf: own.context)
        bytes.append(fixed: number)
        ChaCha20Poly1305.seal(payload, key: key, nonce: Self.nonce(number), into: &bytes)
        return bytes
    }

    private static func nonce(_ number: UInt64) -> [UInt8] {
        var bytes: [UInt8] = [0, 0, 0, 0]
        bytes.append(fixed: number)
        return bytes
    }

    /// Opens a datagram of a peer. Arbitrary bytes throw, and never trap.
    ///
    /// - Parameter sealedWith: Called with the id of the key if the datagram is valid.
    package func open(_ bytes: [UInt8], sealedWith: (UInt32) -> Void = { _ in }) throws(Failure) -> [UInt8] {
        guard bytes.count >= Self.overhead, bytes[0] == Self.version else { throw .notOurs }
        var reader = ByteReader(bytes, 1..<Self.headerBytes)
        guard let keyID = try? reader.fixed(UInt32.self), let high = try? reader.fixed(UInt64.self),
            let low = try? reader.fixed(UInt64.self), let start = try? reader.fixed(UInt64.self),
            let number = try? reader.fixed(UInt64.self)
        else { throw .notOurs }
        let sender = Sender(node: NodeID(high: high, low: low), start: StartID(start))
        guard sender != own else { throw .echo }
        let (group, known) = state.withLock { ($0.ring.key(keyID), $0.known[keyID]?[sender]) }
        guard let group else { throw .unknownKey }
        // Checked first, as opening costs more.
        guard known?.window.admits(number) ?? (number < .max) else { throw .replayed }
        let key = known?.key ?? Self.key(group, sender)
        let payload = ChaCha20Poly1305.open(
            bytes, headerBytes: Self.headerBytes, key: key, nonce: Self.nonce(number))
        guard let payload else { throw .forged }
        guard note(number, of: sender, keyID, key) else { throw .replayed }
        sealedWith(keyID)
        return payload
    }

    /// Remembers only senders of valid datagrams, so that strangers cannot fill the table.
    private func note(_ number: UInt64, of sender: Sender, _ keyID: UInt32, _ key: [UInt8]) -> Bool {
        state.withLock { state in
            state.received += 1
            var known = state.known[keyID]?[sender] ?? Known(key: key)
            guard known.window.admits(number) else { return false }
            known.window.note(number)
            known.lastReceived = state.received
            state.known[keyID, default: [:]][sender] = known
            if state.known[keyID]?.count ?? 0 > Self.maxSenders {
                let oldest = state.known[keyID]?.min { $0.value.lastReceived < $1.value.lastReceived }?.key
                if let oldest { state.known[keyID]?[oldest] = nil }
            }
            return true
        }
    }
}
