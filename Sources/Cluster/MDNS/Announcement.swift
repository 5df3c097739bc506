package import Model

/// Discovery is not possible. The description says what is missing.
package struct MDNSError: Error, Hashable, CustomStringConvertible {
    package let description: String
}

/// The data that a gateway announces on its network.
package struct Announcement: Hashable, Sendable {
    /// Maximum length of a DNS label.
    private static let nameBytes = 63

    /// Avahi appends a number if the name is in use.
    package let name: String
    /// 1 to 65535.
    package let port: UInt16
    /// The program's version.
    package let version: String
    /// Distinguishes clusters. At most 16 hexadecimal digits, lower case.
    package let key: String
    /// `true` if gateways may be reached over IPv6 as well.
    package let withIPv6: Bool

    /// A name that is too long is cut between characters.
    package init(name: String, port: UInt16, version: String, key: String, withIPv6: Bool) {
        var short = name
        while short.utf8.count > Self.nameBytes { short.removeLast() }
        self.name = short
        self.port = port
        self.version = version
        self.key = key
        self.withIPv6 = withIPv6
    }
}

/// A gateway that was found by its announcement.
package struct DiscoveredPeer: Hashable, Sendable {
    package let address: PeerAddress
    /// See ``Announcement/key``. Empty if the announcement has none.
    package let key: String

    package init(address: PeerAddress, key: String) {
        self.address = address
        self.key = key
    }
}

/// The peers that a session has found so far.
package struct DiscoveryState: Hashable, Sendable {
    /// `true` if others can see this gateway's announcement.
    package var isAnnounced = false
    /// At most 64, without duplicates and in no particular order.
    package var peers: [DiscoveredPeer] = []
    /// Announcements that were ignored since the session began, because there were too many.
    package var passedOver: UInt64 = 0

    package init() {}
}
