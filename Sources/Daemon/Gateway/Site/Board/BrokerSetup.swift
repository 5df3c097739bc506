import Model
import Posix
import Settings
import TLS
package import TOMLConfiguration

/// All that mosquitto and keepalived get of a configuration. Each value is checked, as it becomes a part of files of
/// root.
package struct BrokerSetup: Hashable, Sendable {
    /// A value that cannot be used.
    package struct SetupError: Error, CustomStringConvertible {
        package let description: String
    }

    package struct Address: Hashable, Sendable {
        package let host: String
        package let port: Int
        package let unicastPeers: [String]
        /// The file in which the gateway says until when its board may hold the address.
        package let leaseFile: String
    }

    /// The topics that every gateway has.
    package static let ownFilters = [BrokerTopics.valuesFilter] + BrokerTopics.reservedFilters

    /// `nil` for the broker of a board that is in no site.
    package let address: Address?
    package let users: [BrokerUser]
    /// Filters of the topics that sensors may not use.
    package let deniedTopics: [String]
    /// For those that could cut a device off, the filters to deny instead; `nil` if the devices are not known.
    package let narrowedTopics: [String: [String]]?
    /// They apply only with ``narrowedTopics``, and do not change the ``digest``.
    package private(set) var limits: SensorLimits = SensorLimits()

    /// The present one first.
    package var sensors: [BrokerUser] { users.filter { $0.login == .sensor } }

    /// `nil` if the gateway reads no broker that Covey sets up. Reads the passwords.
    ///
    /// - Parameters:
    ///   - peers: The names of the other gateways. They do not change the ``digest``.
    ///   - ofPeers: The limits that these have announced.
    package init?(_ configuration: GatewayConfiguration, peers: [String] = [], ofPeers: [SensorLimits] = []) throws {
        guard let broker = configuration.ownBroker else { return nil }
        let site = configuration.site?.address
        address = site.map {
            Address(
                host: $0.host, port: $0.port, unicastPeers: $0.unicastPeers,
                leaseFile: Self.leaseFile(of: configuration))
        }
        users = try Self.users { site?.passwordFiles[$0] ?? $0.boardPasswordFile(in: configuration.folder) }
        let denials = BrokerTopics(configuration, at: broker.name, peers: peers).denials
        deniedTopics = denials.filters.filter(Self.isOneLine)
        narrowedTopics = denials.narrowed.mapValues { $0.filter(Self.isOneLine) }
        limits = configuration.sensorLimits(peers: peers, ofPeers: ofPeers)
        for (_, path) in Self.limitKeys { limits[keyPath: path] = limits[keyPath: path].filter(Self.isOneLine) }
    }

    /// That of a board that is in no site, before it has a configuration.
    package init(boardIn folder: String) throws {
        address = nil
        users = try Self.users { $0.boardPasswordFile(in: folder) }
        deniedTopics = Self.ownFilters
        narrowedTopics = nil
    }

    private static func users(path: (SiteConfiguration.Login) -> String) throws -> [BrokerUser] {
        try SiteConfiguration.Login.allCases.flatMap {
            try BrokerUser.all(in: File.read(path($0), limit: 4096), of: $0)
        }
    }

    /// The filters that the access list has for one of ``deniedTopics``.
    package func denials(for topic: String) -> [String] { narrowedTopics?[topic] ?? [topic] }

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
        let topics = deniedTopics + (narrowedTopics ?? [:]).keys.sorted()
        return sha256(Array((place + logins + topics).joined(separator: "\n").utf8)).hexText
    }
}

// The form in which the gateway gives it to the privileged unit.
extension BrokerSetup {
    private static var limitKeys: [(name: String, path: WritableKeyPath<SensorLimits, Set<String>>)] {
        [("commands", \.commands), ("clients", \.clients), ("topics_of_peers", \.topicsOfPeers)]
    }

    var limitLists: [(name: String, texts: [String])] { Self.limitKeys.map { ($0, limits[keyPath: $1].sorted()) } }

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
        for (name, texts) in limitLists { json.list(name, texts) }
        guard let narrowedTopics else { return }
        json.key("narrowed_topics")
        json.object { json in for (topic, filters) in narrowedTopics { json.list(topic, filters) } }
    }

    /// Trusts nothing in `json`.
    init(_ json: JSONValue) throws(SetupError) {
        func texts(_ name: String) -> [String] { (json[name]?.elements ?? []).map { $0.string ?? "" } }
        func require(_ isValid: Bool, _ subject: String) throws(SetupError) {
            guard isValid else { throw SetupError(description: "the request has an invalid \(subject)") }
        }
        address = json["address"].map {
            Address(
                host: $0.plain, port: Int(clamping: json["port"]?.integer ?? 0), unicastPeers: texts("unicast_peers"),
                leaseFile: json.text("lease_file"))
        }
        users = try (json["users"]?.members ?? []).map { member throws(SetupError) in
            try BrokerUser(name: member.name, password: member.value.string ?? "")
        }
        deniedTopics = texts("denied_topics")
        narrowedTopics = json["narrowed_topics"].map { topics in
            Dictionary(topics.members.map { ($0.name, $0.value.elements.map { $0.string ?? "" }) }) { $1 }
        }
        for (name, path) in Self.limitKeys {
            limits[keyPath: path] = Set(texts(name))
            try require(texts(name).allSatisfy(Self.isOneLine), "limit of sensors")
        }
        if let address {
            try require(([address.host] + address.unicastPeers).allSatisfy(SiteConfiguration.isHost), "address")
            try require((1024...65_535).contains(address.port), "port")
            try require(address.leaseFile.hasPrefix("/") && Self.isOneLine(address.leaseFile), "lease file")
        }
        try require(Set(users.map(\.login)).count == SiteConfiguration.Login.allCases.count, "list of users")
        try require(Set(users.map(\.name)).count == users.count && sensors.count <= 2, "list of users")
        try require(deniedTopics.starts(with: Self.ownFilters) && deniedTopics.allSatisfy(Self.isOneLine), "topic")
        for (topic, filters) in narrowedTopics ?? [:] {
            try require(!BrokerTopics.reservedFilters.contains(topic) && filters.allSatisfy(Self.isOneLine), "topic")
        }
    }
}
