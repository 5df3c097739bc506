import GatewayCore
import Membership
import Model

/// Gateways with different protocol versions in one cluster. All run the same core. Messages that an older version
/// would not send or understand are dropped on the way, and fields that a newer version would add are inserted.
///
/// | version | sends and understands | in addition |
/// |---|---|---|
/// | 1.0 | no queries, no rotation of the cluster key | |
/// | 1.1 | all that the core does: the released version | |
/// | 1.2 | the same | more fields in messages, and kinds of messages that others do not know |
enum SimulatedVersion: UInt8, CaseIterable {
    case first = 0
    case released = 1
    case next = 2

    /// Kinds of messages that 1.1 added, as in the low half of the first byte: keys and queries.
    private static let sinceReleased: [UInt8] = [4, 6]

    func understands(_ message: [UInt8]) -> Bool {
        guard self == .first, let kind = message.first.map({ $0 & 0x0F }) else { return true }
        return !Self.sinceReleased.contains(kind)
    }

    /// Returns the message with fields of a later version, if the protocol has room for them.
    static func extended(_ message: [UInt8]) -> [UInt8] {
        let more: [UInt8] = [0xA5, 0x5A, 0xFF]
        switch message.first.map({ $0 & 0x0F }) {
        // After the last known field.
        case 1, 3: return message + more
        // After the kind, whose high bit announces them: most of these messages are lists that reach to their end.
        case 2 where message.count > envelopeBytes && message[envelopeBytes] < 0x80:
            var extended = message
            extended[envelopeBytes] |= 0x80
            extended.insert(contentsOf: [UInt8(more.count)] + more, at: envelopeBytes + 1)
            return extended
        default: return message
        }
    }

    /// Returns a message of an unknown kind from the same sender.
    static func unknown(like message: [UInt8]) -> [UInt8] {
        var unknown = message
        unknown[0] |= 0x0F
        return unknown
    }

    /// Length of kind, node id and start id.
    private static let envelopeBytes = 25
}

extension World {
    func version(of gateway: Int) -> SimulatedVersion {
        guard scenario.faults.contains(.mixedVersions) else { return .released }
        return SimulatedVersion.allCases[(gateway + Int(scenario.seed % 3)) % 3]
    }

    /// Sets the version and the features that the gateway announces to its peers.
    func setVersion(of gateway: SimulatedGateway, in setup: inout ClusterSetup) {
        switch version(of: gateway.index) {
        case .first:
            setup.version = ProtocolVersion(major: 1, minor: 0)
            setup.features = 0
            setup.identifyKey = nil
        case .released: break
        case .next:
            setup.version = ProtocolVersion(major: 1, minor: 2)
            setup.features |= 1 << 40
        }
    }

    /// Returns what the sender's version sends instead: nothing, one message, or one more of an unknown kind.
    func translated(_ message: [UInt8], by gateway: SimulatedGateway, most: Int) -> [[UInt8]] {
        let version = version(of: gateway.index)
        guard version.understands(message) else { return [] }
        guard version == .next, message.count + 4 <= most else { return [message] }
        countFault(.mixedVersions)
        let extended = SimulatedVersion.extended(message)
        let addsUnknown = streams.faults[FaultKind.mixedVersions.rawValue].isOne(in: 20)
        return addsUnknown ? [extended, SimulatedVersion.unknown(like: message)] : [extended]
    }

    /// `true` if the receiver's version understands the message.
    func reads(_ message: [UInt8], _ receiver: SimulatedGateway, from sender: Int) -> Bool {
        if has(.strictReader), version(of: sender) == .next { return false }
        return version(of: receiver.index).understands(message)
    }
}
