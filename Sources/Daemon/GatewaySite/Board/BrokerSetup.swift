import ConnectorKit
import Model
import Posix
import Settings
import TLS
package import TOMLConfiguration

/// All that mosquitto and keepalived get of a configuration. Each value is checked, as it becomes a part of files of
/// root.
package struct BrokerSetup: Hashable, Sendable {
    /// A value that cannot be used.
    package struct Fault: Error, CustomStringConvertible {
        package let description: String
    }

    package struct Address: Hashable, Sendable {
        package let host: String
        package let port: Int
        package let unicastPeers: [String]
        /// The file in which the gateway says until when its board may hold the address.
        package let leaseFile: String
    }

    /// Topics of commands, state and values. The last is free for notifications.
    private static let ownTopics = [
        "covey", "covey-set", "covey-result", "covey-state", "covey-state-set", "covey-values", "covey-alarms",
    ]

    /// The filters of these topics, which sensors may never use.
    private static var ownFilters: [String] { ownTopics.map { $0 + "/#" } }

    /// `nil` for the broker of a board that is in no site.
    package let address: Address?
    package let users: [BrokerUser]
    /// Filters of the topics that sensors may not use.
    package var deniedTopics: [String]

    /// The present one first.
    package var sensors: [BrokerUser] { users.filter { $0.login == .sensor } }

    /// `nil` if the gateway reads no broker that Covey sets up. Reads the passwords.
    package init?(_ configuration: GatewayConfiguration) throws {
        guard let broker = configuration.ownBroker else { return nil }
        let site = configuration.site?.address
        address = site.map {
            Address(
                host: $0.host, port: $0.port, unicastPeers: $0.unicastPeers,
                leaseFile: Self.leaseFile(of: configuration))
        }
        users = try Self.users { site?.passwordFiles[$0] ?? $0.boardPasswordFile(in: configuration.folder) }
        deniedTopics = Self.ownFilters + Self.publishedTopics(of: configuration, at: broker.name)
    }

    /// That of a board that is in no site, before it has a configuration.
    package init(boardIn folder: String) throws {
        address = nil
        users = try Self.users { $0.boardPasswordFile(in: folder) }
        deniedTopics = Self.ownFilters
    }

    private static func users(path: (SiteConfiguration.Login) -> String) throws -> [BrokerUser] {
        try SiteConfiguration.Login.allCases.flatMap {
            try BrokerUser.all(in: File.read(path($0), limit: 4096), of: $0)
        }
    }

    /// The filters of notifications and uploads.
    private static func publishedTopics(of configuration: GatewayConfiguration, at broker: String) -> [String] {
        let notifiers = configuration.monitoring.notifiers.filter { $0.target.broker == broker }
        let uploads = configuration.uploads.compactMap(\.target.brokerUse).filter { $0.broker == broker }.map { use in
            let levels = use.topic.split(separator: "/", omittingEmptySubsequences: false)
            guard use.hasSession, levels.first == "spBv1.0" else {
                return levels.map { $0.contains("{") ? "+" : $0 }.joined(separator: "/")
            }
            // Sensors may be edge nodes of the same group.
            return "spBv1.0/\(levels[1])/+/\(configuration.site?.name ?? configuration.gateway.name)/#"
        }
        return Set(notifiers.compactMap(\.target.topic) + uploads).sorted().filter {
            isOneLine($0) && !(ownTopics + ["+"]).contains(String($0.prefix { $0 != "/" }))
        }
    }

    private static func isOneLine(_ text: String) -> Bool {
        (1...1024).contains(text.utf8.count) && text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
    }

    /// The file that keepalived touches whenever it reads the lease.
    package static func markFile(of leaseFile: String) -> String { leaseFile + ".read" }

    /// The file that exists while the board is a senior holder. See ``AddressMachine``.
    package static func seniorityFile(of leaseFile: String) -> String { leaseFile + ".senior" }

    /// systemd removes the folder of the socket when the gateway is stopped, and keeps it during a restart.
    static func leaseFile(of configuration: GatewayConfiguration) -> String { configuration.api.socket + ".lease" }

    /// Changes whenever the files of mosquitto and keepalived must.
    package var digest: String {
        let place = address.map { [$0.host, "\($0.port)", $0.leaseFile] + $0.unicastPeers } ?? []
        let logins = users.map { $0.name == $0.login.rawValue ? $0.password : "\($0.name):\($0.password)" }
        return sha256(Array((place + logins + deniedTopics).joined(separator: "\n").utf8)).hexText
    }
}

// The form in which the gateway gives it to the privileged unit.
extension BrokerSetup {
    func write(to json: inout JSONWriter) {
        if let address {
            json.member("address", address.host)
            json.member("port", address.port)
            json.list("unicast_peers", address.unicastPeers)
            json.member("lease_file", address.leaseFile)
        }
        json.key("users")
        json.object { json in for user in users { json.member(user.name, user.password) } }
        json.list("denied_topics", deniedTopics)
    }

    /// Trusts nothing in `json`.
    init(_ json: JSONValue) throws(Fault) {
        func texts(_ name: String) -> [String] { (json[name]?.elements ?? []).map { $0.string ?? "" } }
        func require(_ isValid: Bool, _ subject: String) throws(Fault) {
            guard isValid else { throw Fault(description: "the request has an invalid \(subject)") }
        }
        address = json["address"].map {
            Address(
                host: $0.plain, port: Int(clamping: json["port"]?.integer ?? 0), unicastPeers: texts("unicast_peers"),
                leaseFile: json.text("lease_file"))
        }
        users = try (json["users"]?.members ?? []).map { member throws(Fault) in
            try BrokerUser(name: member.name, password: member.value.string ?? "")
        }
        deniedTopics = texts("denied_topics")
        if let address {
            try require(([address.host] + address.unicastPeers).allSatisfy(SiteConfiguration.isHost), "address")
            try require((1024...65_535).contains(address.port), "port")
            try require(address.leaseFile.hasPrefix("/") && Self.isOneLine(address.leaseFile), "lease file")
        }
        try require(Set(users.map(\.login)).count == SiteConfiguration.Login.allCases.count, "list of users")
        try require(Set(users.map(\.name)).count == users.count && sensors.count <= 2, "list of users")
        try require(deniedTopics.starts(with: Self.ownFilters) && deniedTopics.allSatisfy(Self.isOneLine), "topic")
    }
}

extension GatewayConfiguration {
    /// The mosquitto on this board that Covey sets up; `nil` if the gateway uses none.
    package var ownBroker: BrokerConfiguration? {
        if site?.address != nil { return brokers.first { $0.name == SiteConfiguration.brokerName } }
        let passwordFile = SiteConfiguration.Login.gateway.boardPasswordFile(in: folder)
        return brokers.first { $0.address.isLoopback && $0.passwordFile == passwordFile }
    }
}
