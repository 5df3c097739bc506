/// The faults of a ``LabNetwork``, and the rules for its bridge that cause them.
struct LabFaults: Sendable {
    struct Cut: Hashable, Comparable {
        let from: LabNetwork.Place
        let to: LabNetwork.Place

        static func < (one: Cut, other: Cut) -> Bool { (one.from, one.to) < (other.from, other.to) }
    }

    struct Loss {
        let percent: Int
        /// The places whose cables lose packets. `nil`: the whole network, once for each packet.
        let places: Set<LabNetwork.Place>?
        let port: Int?
    }

    var cuts: Set<Cut> = []
    /// The places whose cables carry nothing from them, and nothing to them.
    var mutePlaces: Set<LabNetwork.Place> = []
    var deafPlaces: Set<LabNetwork.Place> = []
    var losses: [Loss] = []
    /// Bits per second.
    var rates: [LabNetwork.Place: Int] = [:]

    /// Rules for `nft`, which applies all of them or none. ARP and neighbour discovery pass all but a broken cable: if
    /// they were cut in one direction, the other direction would stop too.
    var rules: [String] {
        var rules = mutePlaces.sorted().map { "iifname \(Self.name($0)) drop" }
        rules += deafPlaces.sorted().map { "oifname \(Self.name($0)) drop" }
        rules += ["ether type arp accept", "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept"]
        if !cuts.isEmpty {
            let pairs = cuts.sorted().map { "\(Self.name($0.from)) . \(Self.name($0.to))" }
            rules.append("iifname . oifname { \(pairs.joined(separator: ", ")) } drop")
        }
        for loss in losses {
            let chance = "numgen random mod 100 < \(loss.percent) drop"
            let ports = loss.port.map { ["th dport \($0) ", "th sport \($0) th dport != \($0) "] } ?? [""]
            let names = loss.places.map { $0.sorted().map(Self.name).joined(separator: ", ") }
            for port in ports {
                if let names {
                    rules += ["iifname", "oifname"].map { "\($0) { \(names) } \(port)\(chance)" }
                } else {
                    rules.append(port + chance)
                }
            }
        }
        return [
            "add table bridge covey", "delete table bridge covey", "table bridge covey {", "chain wire {",
            "type filter hook forward priority 0; policy accept;",
        ] + rules + ["}", "}"]
    }

    private static func name(_ place: LabNetwork.Place) -> String { "\"\(LabNames.port(place))\"" }
}
