import GatewaySetup
/// The channels of ``PeerChannels`` that a site uses. Raw values are part of the protocol.
enum SiteChannel: String, Sendable {
    /// Reports of ``DutyMachine``.
    case duties
    /// Messages of ``SiteRules``.
    case rules
    /// Announcements of ``VersionMachine``.
    case versions
    /// A whole ``SiteVersion``.
    case version
    /// The ``DeviceOwnership`` of the sender.
    case ownership
    /// Messages of ``BatchRelay``.
    case batches
}

extension PeerChannels {
    func send(_ message: [UInt8], on channel: SiteChannel, to peer: String) {
        send(message, on: channel.rawValue, to: peer)
    }
}
