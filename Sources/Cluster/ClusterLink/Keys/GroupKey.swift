import Model
import TLS

/// The secret that the gateways of one cluster share: 32 bytes. Every holder counts as one of them.
package struct GroupKey: Hashable, Sendable {
    package static let byteCount = 32

    private let secret: [UInt8]
    /// Identifies the key in plain text, so that a recipient can select it: a hash that reveals nothing about the key.
    package let id: UInt32

    /// ``id`` in 8 hexadecimal digits.
    package var name: String {
        let digits = String(id, radix: 16)
        return String(repeating: "0", count: 8 - digits.count) + digits
    }

    /// `nil` for anything but 64 hexadecimal digits.
    package init?(hex: some StringProtocol) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.byteCount)
        var high: UInt8?
        for character in hex.utf8 {
            guard let digit = Character(Unicode.Scalar(character)).hexDigitValue.map(UInt8.init) else { return nil }
            if let first = high {
                bytes.append(first << 4 | digit)
                high = nil
            } else {
                high = digit
            }
        }
        guard high == nil else { return nil }
        self.init(bytes: bytes)
    }

    /// `nil` for anything but ``byteCount`` bytes.
    package init?(bytes: [UInt8]) {
        guard bytes.count == Self.byteCount else { return nil }
        secret = bytes
        id = sha256(Array("covey key id 1".utf8) + bytes).prefix(4).reduce(0) { $0 << 8 | UInt32($1) }
    }

    /// The secret itself. Store it, or send it only where nobody but members can read it.
    package var bytes: [UInt8] { secret }

    /// 32 bytes that only holders of the key can derive, different for each purpose and context.
    func derived(for purpose: String, context: [UInt8] = []) -> [UInt8] {
        hkdf(secret: secret, salt: Array(purpose.utf8), info: context, count: Self.byteCount)
    }
}

/// The keys of a gateway. It sends with the first and accepts all of them, so that a key can be changed without
/// interruption.
package struct KeyRing: Hashable, Sendable {
    /// Keys at the same time: two during a change, and some that were never removed.
    package static let maxKeys = 8

    package let keys: [GroupKey]

    package var primary: GroupKey { keys[0] }

    /// `nil` for no key or more than ``maxKeys``.
    package init?(_ keys: [GroupKey]) {
        guard (1...Self.maxKeys).contains(keys.count) else { return nil }
        self.keys = keys
    }

    func key(_ id: UInt32) -> GroupKey? { keys.first { $0.id == id } }
}

extension KeyRing {
    /// The key of a cluster on the loopback interface of one machine, where no stranger listens. It is not secret.
    package static let loopback: KeyRing = {
        guard let key = GroupKey(hex: String(repeating: "0", count: 2 * GroupKey.byteCount)), let ring = KeyRing([key])
        else {
            preconditionFailure("64 zeros are a key")
        }
        return ring
    }()
}
