import Model

/// Identifies a duty on all gateways: the hash of its name and its variant.
package struct DutyID: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }

    package static func < (left: DutyID, right: DutyID) -> Bool { left.rawValue < right.rawValue }
}

/// Work that one gateway does for the site, such as polling a meter.
package struct Duty: Hashable, Sendable {
    /// For people: `device meter`.
    package let name: String
    package let id: DutyID
    /// Duties with the same affinity rank the gateways alike.
    let affinity: UInt64
    /// The duty whose holder has this one too.
    private(set) var leader: DutyID?

    /// Every gateway that can switch the device offers it.
    ///
    /// - Parameter polling: The duty to read the device. Only its holder sees the state of the relay, so that one
    ///   switches it.
    package static func relay(_ device: String, polling: Duty? = nil) -> Duty {
        Duty("relay " + device).following(polling)
    }

    /// The same duty, held by the gateway that holds `leader`. A leader must not follow another.
    package func following(_ leader: Duty?) -> Duty {
        var duty = self
        duty.leader = leader?.id ?? self.leader
        return duty
    }

    /// - Parameters:
    ///   - variant: Tells duties of one name apart that are different work.
    ///   - group: Duties of one group prefer the same gateway, such as the devices of a server that accepts one
    ///     connection.
    package init(_ name: String, variant: String = "", group: String? = nil) {
        self.name = name
        id = DutyID((name + "\n" + variant).stableHash)
        affinity = group?.stableHash ?? id.rawValue
    }
}

/// A gateway's part in the site's address.
package struct AddressState: Hashable, Sendable {
    /// `true` if its board has the address.
    package var isHolder: Bool
    /// `true` if it could serve sensors at the address.
    package var isReady: Bool

    package init(isHolder: Bool = false, isReady: Bool = false) {
        self.isHolder = isHolder
        self.isReady = isReady
    }
}

/// What a gateway lacks. It still does all work if no other is better off, so this is a rank, and no veto.
package struct Handicap: OptionSet, Hashable, Comparable, Sendable {
    /// Part of the format of reports. A higher bit is worse than all lower ones together.
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// It does not use the newest site file.
    package static let oldSiteFile = Handicap(rawValue: 1 << 1)
    package static let noTime = Handicap(rawValue: 1 << 3)
    /// It cannot write its card, so it can keep no setpoint, site file or run time.
    package static let noDisk = Handicap(rawValue: 1 << 5)

    package static func < (left: Handicap, right: Handicap) -> Bool { left.rawValue < right.rawValue }
}
