import ClusterLink
public import FoundationEssentials
import Glibc
import Model

/// The secret that all replicas share. Everyone who has it can read and change the buckets under any replica's name.
public struct ClusterKey: Sendable, CustomStringConvertible, CustomReflectable {
    let ring: KeyRing

    /// Reads 64 hexadecimal digits, as `openssl rand -hex 32` prints them.
    public init(hex: String) throws(TransportError) {
        guard let key = GroupKey(hex: hex.filter { !$0.isWhitespace }), let ring = KeyRing([key]) else {
            throw TransportError("a key must have 64 hexadecimal digits; make one with: openssl rand -hex 32")
        }
        self.ring = ring
    }

    /// Reads a file with such a key. It throws if others than its owner may read the file.
    ///
    /// The file may have up to eight keys, one on each line. The replica sends with the first and accepts all, so a key
    /// can be replaced one replica at a time.
    public init(file path: String) throws(TransportError) {
        guard access(path, F_OK) == 0 || errno != ENOENT else {
            throw TransportError("\(path) does not exist; make it with: (umask 077; openssl rand -hex 32 >\(path))")
        }
        do { ring = try KeyFile.load(path) } catch { throw TransportError(error.description) }
    }

    /// Makes a random key, for replicas within one process.
    public init() {
        let bytes = (0..<GroupKey.byteCount).map { _ in UInt8.random(in: .min ... .max) }
        guard let key = GroupKey(bytes: bytes), let ring = KeyRing([key]) else {
            preconditionFailure("32 bytes are a key")
        }
        self.ring = ring
    }

    /// Identifies the key without revealing it.
    public var description: String { "key \(ring.primary.name)" }

    /// Hides the secret from `dump`.
    public var customMirror: Mirror { Mirror(self, children: []) }
}

/// The reason why a key or an address cannot be used, and what to do.
public struct TransportError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The reason.
    public let description: String

    init(_ description: String) { self.description = description }
}

extension TransportError: LocalizedError {
    /// The description, for `localizedDescription`.
    public var errorDescription: String? { description }
}
