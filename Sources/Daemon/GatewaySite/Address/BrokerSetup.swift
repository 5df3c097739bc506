import ConnectorKit
import Model
import Posix
import TLS
package import TOMLConfiguration

extension SiteConfiguration.Login {
    /// Its password on a board that is in no site, from `covey init --open-broker`. A site that begins there keeps it.
    ///
    /// - Parameter folder: That of `covey.toml`.
    package func boardPasswordFile(in folder: String) -> String { "\(folder)/broker-\(rawValue).password" }
}

/// All that mosquitto and keepalived get of a configuration. Each value is checked, as it becomes a part of files of root.
package struct BrokerSetup: Sendable {
    /// A password that cannot be used.
    package struct Fault: Error, CustomStringConvertible {
        package let description: String
    }

    /// Topics of commands, state and values. The last is free for notifications.
    private static let ownTopics = [
        "covey", "covey-set", "covey-result", "covey-state", "covey-state-set", "covey-values", "covey-alarms",
    ]

    package static let keepalivedFile = "/etc/keepalived/keepalived.conf"

    /// The filters of these topics, which sensors may never use.
    package static var ownFilters: [String] { ownTopics.map { $0 + "/#" } }

    package let address: SiteConfiguration.Address
    package let passwords: [(login: SiteConfiguration.Login, password: String)]
    /// Filters of the topics that sensors may not use.
    package let deniedTopics: [String]
    /// The file in which the gateway says until when its board may hold the address.
    package let leaseFile: String
    /// The program that keepalived runs to read the lease. It also has the ``digest``.
    package let checkFile: String

    /// `nil` without an address. Reads the passwords.
    package init?(_ configuration: GatewayConfiguration) throws {
        guard let address = configuration.site?.address else { return nil }
        self.address = address
        passwords = try SiteConfiguration.Login.allCases.map { login in
            (login, try Self.password(in: SiteStore.readSecret(address.passwordFiles[login] ?? ""), of: login))
        }
        let notifiers = configuration.monitoring.notifiers.filter { $0.target.broker == SiteConfiguration.brokerName }
        let topics = notifiers.compactMap(\.target.topic).filter {
            !Self.ownTopics.contains(String($0.prefix { $0 != "/" }))
        }
        deniedTopics = Self.ownFilters + Set(topics).sorted()
        leaseFile = Self.leaseFile(of: configuration)
        checkFile = configuration.folder + "/site-address.sh"
    }

    /// The first line of a password file. Throws if mosquitto could not use it.
    package static func password(in contents: [UInt8], of login: SiteConfiguration.Login) throws(Fault) -> String {
        let password = SavedText.firstLine(contents) ?? ""
        guard (8...128).contains(password.utf8.count),
            password.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != 0x3A })
        else {
            throw Fault(
                description:
                    "the password of \(login.rawValue) must be 8 to 128 ASCII characters without spaces and colons")
        }
        return password
    }

    /// The file that keepalived touches whenever it reads the lease.
    package static func markFile(of leaseFile: String) -> String { leaseFile + ".read" }

    /// The file that exists while the board is a senior holder. See ``AddressMachine``.
    package static func seniorityFile(of leaseFile: String) -> String { leaseFile + ".senior" }

    /// systemd removes the folder of the socket when the gateway is stopped, and keeps it during a restart.
    static func leaseFile(of configuration: GatewayConfiguration) -> String { configuration.api.socket + ".lease" }

    /// Changes whenever the files of mosquitto and keepalived must.
    package var digest: String {
        let parts =
            [address.host, "\(address.port)", leaseFile] + address.unicastPeers + passwords.map(\.password)
            + deniedTopics
        return sha256(Array(parts.joined(separator: "\n").utf8)).hexText
    }

    /// `true` if `covey init --address` has run for these settings.
    package var isInstalled: Bool { (try? File.readText(checkFile, limit: 4096))?.contains(digest) ?? false }

    /// Set if keepalived watches another interface than the one in the network of the address. It then never takes the address.
    package var interfaceFault: String? {
        // The check of an earlier version does not name the interface.
        let lines = [checkFile, Self.keepalivedFile].lazy.flatMap {
            ((try? File.readText($0, limit: 1 << 20)) ?? "").split(separator: "\n")
        }
        let words = lines.map { $0.split { $0 == " " || $0 == "#" } }.first { $0.count == 2 && $0[0] == "interface" }
        let present = FoundInterface.all.filter { $0.hasLink && $0.isNeighbour(address.host) }.map(\.name)
        guard let watched = words?[1], let first = present.first, !present.contains(String(watched)) else { return nil }
        return
            "keepalived watches \(watched), but the site's network is at \(first), so this board cannot take \(address.host)"
    }
}
