import Glibc
import Synchronization

/// A separate network on this machine: a bridge, and places around it. Each place is a network namespace with one cable
/// to the bridge, an IPv4 and an IPv6 address. One more cable leads to the namespace of the test itself,
/// ``Place/outside``, where receivers listen.
///
/// The bridge is in a namespace too, so that the machine's firewall does not apply, and nothing outlives the
/// namespaces. They are removed by ``remove()``, or with the last reference; what a crashed process left is removed by
/// the next network. All of this needs root and the packages iproute2 and nftables, and fails without them.
package final class LabNetwork: Sendable {
    /// A place, numbered from 0, or ``outside``.
    package struct Place: Hashable, Comparable, Sendable, ExpressibleByIntegerLiteral, CustomStringConvertible {
        package let number: Int
        /// The namespace of this process.
        package static let outside = Place(-1)

        package init(_ number: Int) { self.number = number }
        package init(integerLiteral number: Int) { self.number = number }
        package static func < (one: Place, other: Place) -> Bool { one.number < other.number }
        package var description: String { self == .outside ? "outside" : "place \(number)" }
    }

    /// Limit of places: twice what the largest test needs.
    package static let placesAtMost = 64
    private static let networks = Atomic(0)

    package let count: Int
    let names: LabNames
    let faults = Mutex(LabFaults())
    let relays = Mutex<[Place: LabRelay]>([:])
    private let isRemoved = Atomic(false)

    /// All places, without ``Place/outside``.
    package var places: [Place] { (0..<count).map { Place($0) } }

    /// Creates `count` places, 1 to ``placesAtMost``. Removes leftovers of crashed processes. Throws errors of `ip`.
    package init(_ count: Int) async throws {
        precondition(1...Self.placesAtMost ~= count, "\(count) places")
        guard geteuid() == 0 else {
            throw ChildFailure(description: "network namespaces need root: run this as root, or with sudo")
        }
        self.count = count
        names = try await Self.makeNamespaces(count)
    }

    deinit { removeNow() }

    /// The IPv4 address of `place`.
    package func address(_ place: Place) -> String { names.address(place) }
    /// The IPv6 address of `place`.
    package func address6(_ place: Place) -> String { names.address6(place) }

    /// Command prefix that runs a program in `place`. The program replaces the prefix, so that signals reach it. It is
    /// killed when the thread that started it ends.
    package func wrapper(_ place: Place) -> [String] {
        let leash = ["/usr/bin/setpriv", "--pdeathsig", "KILL"]
        if place == .outside { return leash }
        return ["/usr/bin/nsenter", "--net=\(LabNames.path(of: names.namespace(place.number)))"] + leash
    }

    /// Starts `program`, given by its full path, in `place`. `environment` is added to the variables of this process.
    package func start(
        _ program: String, _ arguments: [String], in place: Place, environment: [String: String] = [:]
    ) throws -> ChildProcess {
        let variables = environment.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        let words = wrapper(place) + (variables.isEmpty ? [] : ["/usr/bin/env"] + variables) + [program] + arguments
        return try ChildProcess(words[0], Array(words.dropFirst()))
    }

    /// Removes the network. Programs that still run in it lose all connections.
    package func remove() async {
        await onThread { [self] in removeNow() }
    }

    private func removeNow() {
        guard isRemoved.compareExchange(expected: false, desired: true, ordering: .relaxed).exchanged else { return }
        relays.withLock { $0.values.forEach { $0.stop() } }
        Self.remove(names, count)
    }

    private static func remove(_ names: LabNames, _ count: Int) {
        let spaces = [names.hub] + (0..<count).map { names.namespace($0) }
        // A namespace lasts until its last process ends, but its cable is removed at once.
        _ = try? ip(["-force"], ["link del \(names.outsideLink)"] + spaces.map { "netns del \($0)" })
    }

    /// Contains all that `init` awaits: the compiler (6.3) crashes when it optimizes an `init` that awaits twice.
    private static func makeNamespaces(_ count: Int) async throws -> LabNames {
        let number = networks.wrappingAdd(1, ordering: .relaxed).oldValue
        return try await onThread {
            let leftovers = LabNames.leftovers()
            // Errors are ignored, as another process may remove the same leftovers at the same time.
            if !leftovers.isEmpty { _ = try? ip(["-force"], leftovers) }
            let taken = try LabTool.run("ip", of: "iproute2", ["-oneline", "-4", "address"])
            let names = LabNames(number: number, taken: taken)
            do {
                try make(names, (0..<count).map { Place($0) })
            } catch {
                remove(names, count)
                throw error
            }
            return names
        }
    }

    private static func make(_ names: LabNames, _ places: [Place]) throws(ChildFailure) {
        let hub = names.hub
        let outside = LabNames.port(.outside)
        var all = ["netns add \(hub)", "link add \(names.outsideLink) type veth peer name \(outside) netns \(hub)"]
        // The bridge and its ports have no addresses, so that they send nothing themselves. No rule would drop that.
        var hubs = [
            "link add name hub type bridge mcast_snooping 0", "link set hub addrgenmode none", "link set hub up",
        ]
        hubs.append("link set \(outside) master hub gso_max_segs 1 up")
        for place in places {
            let port = LabNames.port(place)
            let space = names.namespace(place.number)
            all += [
                "netns add \(space)", "link add \(port) netns \(hub) type veth peer name eth0 netns \(space)",
            ]
            hubs += ["link set \(port) addrgenmode none", "link set \(port) master hub gso_max_segs 1 up"]
        }
        try ip([], all + linkCommands(names.outsideLink, names, .outside))
        try ip(["-n", hub], hubs)
        for place in places {
            let loop = ["link set lo up"]
            try ip(["-n", names.namespace(place.number)], loop + linkCommands("eth0", names, place))
        }
    }

    /// Commands for the addresses of a link. `gso_max_segs` keeps packets as small as on a real cable: without it, one
    /// loss would drop up to 64 KiB.
    private static func linkCommands(_ link: String, _ names: LabNames, _ place: Place) -> [String] {
        [
            "address add \(names.address(place))/24 dev \(link)",
            "address add \(names.address6(place))/64 dev \(link) nodad",
            "link set \(link) gso_max_segs 1 up",
        ]
    }

    @discardableResult
    private static func ip(_ options: [String], _ script: [String]) throws(ChildFailure) -> String {
        try LabTool.run("ip", of: "iproute2", options + ["-batch"], script: script)
    }
}
