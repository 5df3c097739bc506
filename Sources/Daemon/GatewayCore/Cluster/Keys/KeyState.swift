package import Model

/// A key of the cluster. The state machines store and send it, and encrypt nothing with it.
package struct KeySecret: Hashable, Sendable {
    package static let byteCount = 32

    /// A hash of the bytes, which may be public. ``ClusterSetup/identifyKey`` computes it.
    package let id: UInt32
    package let bytes: [UInt8]

    /// - Parameter bytes: Exactly ``byteCount`` bytes.
    package init(id: UInt32, bytes: [UInt8]) {
        precondition(bytes.count == Self.byteCount, "a key of \(bytes.count) bytes")
        self.id = id
        self.bytes = bytes
    }
}

/// Identifies one change of the cluster's key. The greatest one is valid.
package struct RotationID: Hashable, Comparable, Sendable {
    package let number: UInt64
    /// The gateway that began the change.
    package let node: NodeID

    package init(number: UInt64, node: NodeID) {
        self.number = number
        self.node = node
    }

    package static func < (left: RotationID, right: RotationID) -> Bool {
        (left.number, left.node) < (right.number, right.node)
    }
}

/// The progress of one gateway in a change of the key. A stage begins when its state is on the disk. Raw values are
/// part of the protocol.
package enum KeyStage: UInt8, Hashable, Comparable, Sendable, CaseIterable {
    /// Has heard of the change and does not have the key yet.
    case lacking = 0
    /// Decrypts with both keys, and encrypts with the old one.
    case installed = 1
    /// Decrypts with both keys, and encrypts with the new one.
    case using = 2
    /// Has the new key only.
    case done = 3

    package static func < (left: KeyStage, right: KeyStage) -> Bool { left.rawValue < right.rawValue }
}

/// One change of the key, with the progress of this gateway.
package struct Rotation: Hashable, Sendable {
    package var id: RotationID
    /// The id of the new key.
    package var target: UInt32
    package var stage: KeyStage
    /// The other gateways that must get the key, ascending. Stored, as a gateway that has just started has no members
    /// yet.
    package var awaited: [NodeID] = []
    /// Those of ``awaited`` that need not have the key before it is used, ascending. The old key stays valid until they
    /// have it.
    package var skipped: [NodeID] = []

    package init(id: RotationID, target: UInt32, stage: KeyStage) {
        self.id = id
        self.target = target
        self.stage = stage
    }
}

/// The keys of a gateway and the change that is under way. Stored, so that both survive the process.
package struct KeyState: Hashable, Sendable {
    /// Keys at a time. A change for which there is no room waits.
    package static let maxKeys = 8

    /// The first one encrypts; all of them decrypt.
    package var keys: [KeySecret]
    /// The newest change; `nil` if there never was one.
    package var rotation: Rotation?

    /// - Parameter keys: At least one.
    package init(keys: [KeySecret], rotation: Rotation? = nil) {
        precondition(!keys.isEmpty, "a gateway without a key")
        self.keys = keys
        self.rotation = rotation
    }

    package func contains(_ id: UInt32) -> Bool { keys.contains { $0.id == id } }

    /// `true` while a change is under way.
    package var isChanging: Bool { rotation.map { $0.stage != .done } ?? false }
}
