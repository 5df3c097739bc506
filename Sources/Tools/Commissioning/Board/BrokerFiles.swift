import Console
import Gateway
import Model
import TLS
import TOMLConfiguration

/// The three files with which Covey gives Debian's mosquitto a listener, users and their topics. Users that a person
/// has added stay.
struct BrokerFiles {
    static let mosquittoFolder = "/etc/mosquitto"
    /// Those of `covey init --open-broker`.
    static let board = BrokerFiles(name: "covey-sensors", mark: "# Written by covey init --open-broker.\n")
    /// Those of `covey init --address`, which replace the others.
    static let site = BrokerFiles(name: "covey-site", mark: AddressFiles.mark)
    /// The gateway reads the log. The limit protects its memory, as the library reads each message whole. A
    /// delayed acknowledgement would slow each value that the gateway publishes.
    static let watchLines = ["log_dest topic", "max_packet_size 16777216", "set_tcp_nodelay true"]

    static let dropInFile: String = "/etc/systemd/system/mosquitto.service.d/covey.conf"
    /// Each connection needs a file, and systemd allows 1,024 by default. A device that has lost its connection may
    /// have two for a while.
    private static let dropIn: String = "# Written by Covey, which replaces it.\n[Service]\nLimitNOFILE=16384\n"

    private static let ownPart = "# Covey keeps the lines from here to the next such comment up to date.\n"
    private static let endOfOwnPart = "# Your own lines may follow.\n"

    let name: String
    /// The first line of settings and access list.
    let mark: String
    var folder = mosquittoFolder

    var settingsFile: String { "\(folder)/conf.d/\(name).conf" }
    var passwordFile: String { "\(folder)/\(name).passwd" }
    var accessFile: String { "\(folder)/\(name).acl" }
    var paths: [String] { [settingsFile, passwordFile, accessFile] }

    var exist: Bool { BoardSystem().has(settingsFile) }

    /// The lines of ``settingsFile`` that admit the users from all networks.
    func listener(port: Int) -> String {
        "listener \(port)\nallow_anonymous false\npassword_file \(passwordFile)\nacl_file \(accessFile)\n"
    }

    /// Also those of the plugin and of systemd.
    func files(_ setup: BrokerSetup, settings: String, areSettingsDamaged: Bool, on system: BoardSystem) throws
        -> [ServiceFile]
    {
        let foreign = (system.read(passwordFile) ?? "").split(separator: "\n").filter { line in
            BrokerUser.login(of: String(line.prefix { $0 != ":" })) == nil
        }
        // A hash begins with a dollar sign.
        let others = foreign.filter { $0.contains($0.hasPrefix("#") ? ":" : ":$") }
        let arePasswordsDamaged = foreign.contains { !$0.hasPrefix("#") && !$0.contains(":$") }
        let passwords = try Self.hashedPasswords(setup, on: system) + others.map { $0 + "\n" }.joined()
        let limit = setup.address == nil ? system.queueLimit : system.queueLimit.inSite
        let settings = limit.applied(to: settings, others: system.mosquittoSettings(with: "", in: self))
        let present = system.read(accessFile)
        let access = SensorAccess(setup, ownPart: Self.ownPart(of: present ?? ""))
        let merged = accessList(setup, access, present: present)
        // None of a person's lines stay then: without a damaged `user` or `deny`, the others would allow too much.
        let isListDamaged = !Self.isValid(accessList: merged)
        let list = isListDamaged ? accessList(setup, access, present: nil) : merged
        return [
            ServiceFile(
                path: passwordFile, text: passwords, access: .mosquitto, effect: .reloadBroker,
                isDamaged: arePasswordsDamaged),
            ServiceFile(
                path: accessFile, text: list, access: .mosquitto, effect: .reloadBroker, isDamaged: isListDamaged),
            ServiceFile(path: settingsFile, text: settings, effect: .restartBroker, isDamaged: areSettingsDamaged),
            ServiceFile(path: Self.dropInFile, text: Self.dropIn, effect: .restartBroker),
            StampPlugin.settings(beside: self, with: settings, limit: limit, on: system),
        ]
    }

    static func removal(of path: String) -> ServiceFile {
        ServiceFile(
            path: path, text: nil, access: path.hasSuffix(".conf") ? .everybody : .mosquitto, effect: .restartBroker)
    }

    // MARK: Damage

    /// `true` if the text has statements, and none looks like a setting of mosquitto. A person may change any line of
    /// these settings, so single lines are not judged.
    static func isStrayText(settings text: String) -> Bool {
        let keys = statements(of: text).map { $0[0] }
        return !keys.isEmpty && !keys.contains { ["listener", "port", "persistence"].contains($0) || $0.contains("_") }
    }

    /// mosquitto does not start with any other line.
    private static func isValid(accessList text: String) -> Bool {
        statements(of: text).allSatisfy { words in
            guard words.count > 1 else { return false }
            let hasAccess = words.count == 2 || ["read", "write", "readwrite", "deny"].contains(words[1])
            return words[0] == "user" || ["topic", "pattern"].contains(words[0]) && hasAccess
        }
    }

    /// The words of each line that is neither empty nor a comment.
    private static func statements(of text: String) -> [[String]] {
        text.utf8.split(separator: UInt8(ascii: "\n")).map { line in
            line.split(whereSeparator: " \t\r".utf8.contains).map { String(decoding: $0, as: UTF8.self) }
        }.filter { !$0.isEmpty && $0[0].utf8.first != UInt8(ascii: "#") }
    }

    // MARK: Passwords

    /// In plain text, for `mosquitto_passwd -U`.
    static func passwords(_ setup: BrokerSetup) -> String { setup.users.map { "\($0.name):\($0.password)\n" }.joined() }

    /// Each hashing has another salt. The result is kept, so that equal passwords give an equal file.
    private static func hashedPasswords(_ setup: BrokerSetup, on system: BoardSystem) throws -> String {
        let plain = passwords(setup)
        let kept = BoardServices.stateFolder + "/passwords"
        func record(of hashed: String) -> String { sha256(Array((plain + hashed).utf8)).hexText + "\n" + hashed }
        if let text = system.read(kept), case let hashed = String(text.drop { $0 != "\n" }.dropFirst()),
            record(of: hashed) == text
        {
            return hashed
        }
        try system.write(plain, to: kept, access: .root)
        do { try system.run("mosquitto_passwd -U \(system.place(of: kept))") } catch {
            system.remove(kept)
            throw error
        }
        let hashed = system.read(kept) ?? ""
        try system.write(record(of: hashed), to: kept, access: .root)
        return hashed
    }

    // MARK: Topics

    /// - Parameter present: The file as it is. The lines of a person stay.
    func accessList(_ setup: BrokerSetup, _ access: SensorAccess, present: String?) -> String {
        let users = setup.users.map { user in
            let further =
                switch user.login {
                case .sensor: access.lines.map { $0 + "\n" }.joined()
                case .gateway: "topic read $SYS/broker/log/#\ntopic read $SYS/covey/#\n"
                case .operator: ""
                }
            return "\nuser \(user.name)\n\(further)topic readwrite #\n"
        }
        let own = users.joined()
        let text = present ?? ""
        if let start = text.firstRange(of: Self.ownPart),
            let end = text[start.upperBound...].firstRange(of: Self.endOfOwnPart)
        {
            return String(text[..<start.upperBound]) + own + String(text[end.lowerBound...])
        }
        // A file of an earlier version lacks the comments.
        return mark + Self.ownPart + own + Self.endOfOwnPart + Self.linesOfPerson(in: text)
    }

    /// Returns an access list from Covey's part on. A file of an earlier version lacks the comments.
    private static func ownPart(of text: String) -> Substring {
        text[(text.firstRange(of: ownPart)?.upperBound ?? text.startIndex)...]
    }

    /// The lines that no version of Covey has written, each below its user.
    private static func linesOfPerson(in text: String) -> String {
        var blocks: [(user: Substring, lines: [Substring])] = [("", [])]
        for line in text.split(separator: "\n") where !line.hasPrefix("# Written by covey") {
            if line.hasPrefix("user ") {
                blocks.append((line.dropFirst(5), []))
            } else {
                blocks[blocks.count - 1].lines.append(line)
            }
        }
        return blocks.map { user, lines in
            let isOwn = BrokerUser.login(of: String(user)) != nil
            let kept = lines.filter { !isOwn || $0 != "topic readwrite #" && !$0.hasPrefix("topic deny covey") }
            // Lines before the first user are for clients without one, which these brokers refuse.
            let rules = user.isEmpty ? kept.filter { !$0.hasPrefix("topic") } : kept
            guard !rules.isEmpty else { return "" }
            let heading = user.isEmpty ? "" : "user \(user)\n"
            return heading + rules.map { $0 + "\n" }.joined()
        }.joined()
    }
}
