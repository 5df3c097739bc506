import FoundationEssentials
import Glibc

/// Names and addresses of one ``LabNetwork``. The names contain the process id, which distinguishes networks in use
/// from those that a crashed process left.
struct LabNames: Sendable {
    private static let folder = "/run/netns"
    private static let prefix = "covey-lab-"
    private static let linkPrefix = "cvlab"
    /// Number of networks with 256 addresses, from 10.64.0.0 on.
    private static let subnets = 16_384

    private let base: String
    /// Name of the cable's end in the namespace of the test itself. The kernel allows 15 characters.
    let outsideLink: String
    private let subnet: Int

    /// - Parameters:
    ///   - number: Number of the network in this process, from 0.
    ///   - taken: Output of `ip address`. Networks in which the machine has an address are not used.
    init(number: Int, taken: String) {
        let process = Int(getpid())
        base = "\(Self.prefix)\(process)-\(number)"
        outsideLink = "\(Self.linkPrefix)\(String(process, radix: 36))-\(String(number, radix: 36))"
        precondition(outsideLink.utf8.count < 16, "\(number) networks in one process")
        var subnet = (process * 7 + number) % Self.subnets
        while taken.contains(" \(Self.octets(subnet)).") { subnet = (subnet + 1) % Self.subnets }
        self.subnet = subnet
    }

    /// Name of the namespace with the bridge.
    var hub: String { "\(base)-hub" }

    func namespace(_ index: Int) -> String { "\(base)-\(index)" }

    /// Name of the bridge's port, in the hub, that leads to `place`.
    static func port(_ place: LabNetwork.Place) -> String {
        place == .outside ? "outside" : "place\(place.number)"
    }

    func address(_ place: LabNetwork.Place) -> String { "\(Self.octets(subnet)).\(host(place))" }
    func address6(_ place: LabNetwork.Place) -> String {
        "fd63:6f76:6579:\(String(subnet, radix: 16))::\(host(place))"
    }

    static func path(of namespace: String) -> String { "\(folder)/\(namespace)" }

    private static func octets(_ subnet: Int) -> String { "10.\(64 + subnet / 256).\(subnet % 256)" }
    private func host(_ place: LabNetwork.Place) -> Int { place == .outside ? 1 : 10 + place.number }

    /// Commands for `ip` that remove what ended processes have left.
    static func leftovers() -> [String] {
        let files = FileManager.default
        let namespaces = ((try? files.contentsOfDirectory(atPath: folder)) ?? []).filter { name in
            guard name.hasPrefix(prefix) else { return false }
            return isGone(name.dropFirst(prefix.count).prefix { $0 != "-" }, radix: 10)
        }
        let links = ((try? files.contentsOfDirectory(atPath: "/sys/class/net")) ?? []).filter { name in
            guard name.hasPrefix(linkPrefix) else { return false }
            return isGone(name.dropFirst(linkPrefix.count).prefix { $0 != "-" }, radix: 36)
        }
        return links.map { "link del \($0)" } + namespaces.map { "netns del \($0)" }
    }

    private static func isGone(_ process: Substring, radix: Int) -> Bool {
        guard let number = pid_t(process, radix: radix) else { return false }
        return kill(number, 0) != 0 && errno == ESRCH
    }
}
