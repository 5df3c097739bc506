import Synchronization

/// Each of these functions returns when its fault is in effect. Faults add up until ``heal()``.
extension LabNetwork {
    /// Drops packets from `from` to `to`. The other direction still works. Both may be ``Place/outside``.
    package func cut(from: Place, to: Place) async throws {
        try await change { $0.cuts.insert(LabFaults.Cut(from: from, to: to)) }
    }

    /// Drops all packets between the two places.
    package func cut(_ one: Place, _ other: Place) async throws { try await isolate([one], from: [other]) }

    /// Drops all packets between `group` and `others`.
    package func isolate(_ group: Set<Place>, from others: Set<Place>) async throws {
        precondition(group.isDisjoint(with: others), "\(group) and \(others)")
        try await change { faults in
            for one in group {
                for other in others {
                    faults.cuts.insert(LabFaults.Cut(from: one, to: other))
                    faults.cuts.insert(LabFaults.Cut(from: other, to: one))
                }
            }
        }
    }

    /// Separates `group` from all other places. ``Place/outside`` can still be reached.
    package func isolate(_ group: Set<Place>) async throws {
        try await isolate(group, from: Set(places).subtracting(group))
    }

    /// Breaks or repairs each direction of the cable of `place`. Unlike a cut, that stops ARP too. The link keeps its
    /// carrier.
    package func setCable(of place: Place, sends: Bool, receives: Bool) async throws {
        try await change { faults in
            faults.mutePlaces = sends ? faults.mutePlaces.subtracting([place]) : faults.mutePlaces.union([place])
            faults.deafPlaces = receives ? faults.deafPlaces.subtracting([place]) : faults.deafPlaces.union([place])
        }
    }

    /// Drops `percent` of all packets: in the whole network, once for each packet, or on the cables of `places`, once
    /// on each that it passes. With `port`, only packets from or to that port are dropped, TCP and UDP.
    package func loss(_ percent: Int, at places: Set<Place>? = nil, port: Int? = nil) async throws {
        precondition(0...100 ~= percent, "\(percent) %")
        try await change { $0.losses.append(LabFaults.Loss(percent: percent, places: places, port: port)) }
    }

    /// Limits the bit rate on the cable of `place` in each direction, with bursts of 16 KiB and a queue of 200 ms.
    package func rate(_ bitsPerSecond: Int, at place: Place) async throws {
        precondition(place != .outside && bitsPerSecond > 0, "\(bitsPerSecond) bit/s at \(place)")
        try await change { $0.rates[place] = bitsPerSecond }
    }

    /// Ends all faults.
    package func heal() async throws {
        relays.withLock { $0.values.forEach { $0.set(delay: .zero, jitter: .zero) } }
        try await change { $0 = LabFaults() }
    }

    /// Ends all cuts from and to `place`. Other cuts, and all losses, rates and delays, stay.
    package func mend(_ place: Place) async throws {
        try await change { faults in faults.cuts = faults.cuts.filter { $0.from != place && $0.to != place } }
    }

    /// Ends the cuts of packets to `place`.
    package func mend(towards place: Place) async throws {
        try await change { faults in faults.cuts = faults.cuts.filter { $0.to != place } }
    }

    /// Applies one change at a time, so that `faults` always describes the rules in effect.
    private func change(_ body: @escaping @Sendable (inout sending LabFaults) -> Void) async throws {
        try await onThread { [self] () throws(ChildFailure) in
            try faults.withLock { (faults) throws(ChildFailure) in
                let before = faults.rates
                body(&faults)
                for place in places where before[place] != faults.rates[place] {
                    try shape(place, faults.rates[place])
                }
                try LabTool.run("nft", of: "nftables", ["-f"], in: names.hub, script: faults.rules)
            }
        }
    }

    /// Sets the rate at both ends of the cable.
    private func shape(_ place: Place, _ rate: Int?) throws(ChildFailure) {
        for (space, link) in [(names.namespace(place.number), "eth0"), (names.hub, LabNames.port(place))] {
            let what =
                rate.map {
                    ["replace", "dev", link, "root", "tbf", "rate", "\($0)bit", "burst", "16kb", "latency", "200ms"]
                }
                ?? ["del", "dev", link, "root"]
            try LabTool.run("tc", of: "iproute2", ["-n", space, "qdisc"] + what)
        }
    }
}
