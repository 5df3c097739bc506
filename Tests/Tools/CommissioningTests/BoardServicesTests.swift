import Commissioning
import Foundation
@testable import Gateway
import Model
import Testing

/// The privileged unit, in a folder and with a stand-in for systemd. Booted boards have the real services.
@Suite final class BoardServicesTests {
    private let root = NSTemporaryDirectory() + "covey-board-\(UUID())"
    private var commands: [String] = []
    private var hasFailed = false
    private var memory = 430 << 20
    private var network = "198.51.100."

    private static let settings = "/etc/mosquitto/conf.d/covey-site.conf"
    private static let keepalived = "/etc/keepalived/keepalived.conf"
    private static let database = "/var/lib/mosquitto/mosquitto.db"

    init() throws {
        for path in ["/usr/sbin/mosquitto", "/usr/sbin/keepalived", "/etc/mosquitto/mosquitto.conf", Self.database] {
            try write("sound\n", to: path)
        }
        try write("# interface eth0\n", to: "/etc/covey/site-address.sh")
        for folder in ["/run/covey", "/etc/systemd/system"] { try write("", to: folder + "/.keep") }
    }

    deinit { try? FileManager.default.removeItem(atPath: root) }

    private func write(_ text: String, to path: String) throws {
        let url = URL(fileURLWithPath: root + path)
        try FileManager.default.createDirectory(at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
        try text.write(to: url, atomically: false, encoding: .utf8)
    }

    private func read(_ path: String) -> String? { try? String(contentsOfFile: root + path, encoding: .utf8) }

    /// Its mosquitto starts neither at port 1884 nor with zeros in its database.
    private var services: BoardServices {
        var system = BoardSystem(root: root, memory: memory) { [self] command in
            if command.hasSuffix("install-stamps") { return read(command) == "sound" }
            if command.contains("is-failed") { return hasFailed && command.hasSuffix("mosquitto") }
            if command.contains("is-active") { return !command.contains("activating") }
            let action = command.split(separator: " ").suffix(2).joined(separator: " ")
            if ["restart", "reload"].contains(where: action.hasPrefix) { commands.append(action) }
            if command.contains("systemctl disable") { commands.append("disable keepalived") }
            return action != "restart mosquitto"
                || read(Self.settings)?.contains("listener 1884") != true
                    && read(Self.database)?.contains("\0") != true
        }
        system.isInNetwork = { [network] in $0.hasPrefix(network) }
        return BoardServices(system)
    }

    @Test(arguments: ["", "\0\0\0\0\0\0\0\0\0", "sssssrss\n"])
    func `a damaged password of a board without a site is restored, and an edited one is kept`(damaged: String) throws {
        let path = "/etc/covey/broker-sensor.password"
        let time = [FileAttributeKey.modificationDate: Date(timeIntervalSince1970: 1000)]
        try write("ssssssss\n", to: path)
        try FileManager.default.setAttributes(time, ofItemAtPath: root + path)
        let board = try #require(try setup(["address": nil]))
        try services.install(board)
        try write(damaged, to: path)
        try FileManager.default.setAttributes(time, ofItemAtPath: root + path)
        #expect(try services.follow(board).restored == [path] && read(path) == "ssssssss\n")
        try write("tttttttt\n", to: path)
        try FileManager.default.setAttributes(time, ofItemAtPath: root + path)
        #expect(try services.repairPasswords().restored.isEmpty && read(path) == "tttttttt\n")
    }

    private func setup(_ changes: [String: Any?] = [:]) throws -> BrokerSetup? {
        let own = ["", "-set", "-result", "-state", "-state-set", "-values", "-alarms"].map { "covey\($0)/#" }
        var request: [String: Any] = [
            "address": "198.51.100.50", "port": 1883, "lease_file": "/run/covey/lease", "denied_topics": own,
            "users": ["gateway": "gggggggg", "sensor": "ssssssss", "operator": "oooooooo"],
        ]
        for (name, value) in changes { request[name] = value }
        if let topic = changes["topic"] as? String { request["denied_topics"] = own + [topic] }
        try JSONSerialization.data(withJSONObject: request, options: .sortedKeys).write(
            to: URL(fileURLWithPath: root + "/run/covey/setup-request"))
        return try #require(SetupRequest.take(in: root + "/run/covey")).setup
    }

    private func install() throws {
        try services.install(#require(try setup()))
        commands = []
    }

    @Test func `a board follows only after a person has set it up`() throws {
        #expect(try services.follow(setup()).changed.isEmpty && read(Self.keepalived) == nil)
        try install()
        #expect(try services.follow(setup()).changed.isEmpty && commands.isEmpty)
        _ = try services.follow(nil)
        #expect(read(Self.keepalived) == nil && read(Self.settings) == nil)
        // This machine has no interface in that network.
        try write("# interface eth0\n", to: "/etc/covey/site-address.sh")
        _ = try services.follow(setup(["address": "198.51.100.51"]))
        #expect(read(Self.keepalived)?.contains("198.51.100.51/32") == true)
        #expect(try services.uninstall() && services.follow(setup()).changed.isEmpty)
        #expect(commands.contains("disable keepalived"))
    }

    @Test func `a new login restarts nothing, and keeps the users of a person`() throws {
        try install()
        let (passwords, topics) = ("/etc/mosquitto/covey-site.passwd", "/etc/mosquitto/covey-site.acl")
        try write((read(passwords) ?? "") + "grafana:$7$hash\n", to: passwords)
        try write("user sensor\ntopic deny covey/#\ntopic readwrite #\nuser grafana\ntopic read #\n", to: topics)
        _ = try services.follow(
            setup(["users": ["gateway": "gggggggg", "sensor2": "nnnnnnnn", "operator": "oooooooo"]]))
        #expect(commands == ["reload mosquitto"])
        #expect(
            read(passwords)?.split(separator: "\n").map { $0.prefix { $0 != ":" } } == [
                "gateway", "operator", "sensor2", "grafana",
            ])
        let list = try #require(read(topics))
        #expect(
            list.hasSuffix("user grafana\ntopic read #\n") && list.contains("user sensor2\ntopic deny")
                && !list.contains("user sensor\n"))
    }

    @Test func `a person's command leaves the topics of uploads closed to sensors`() throws {
        try services.install(#require(try setup(["address": nil])))
        _ = try services.follow(setup(["address": nil, "topic": "plant/out/#"]))
        try services.install(#require(try setup(["address": nil])))
        #expect(read("/etc/mosquitto/covey-sensors.acl")?.ranges(of: "topic deny plant/out/#\n").count == 1)
    }

    private func limits(in path: String) -> [Substring] {
        (read(path) ?? "").split(separator: "\n").filter { $0.hasPrefix("max_queued") }
    }

    @Test func `an upgrade limits the queue by the memory, until the owner changes that line`() throws {
        let (path, board) = ("/etc/mosquitto/conf.d/covey-sensors.conf", try setup(["address": nil]))
        try write("listener 1883\nmax_queued_messages 0\nqueue_qos0_messages true\n", to: path)
        _ = try services.follow(board)
        #expect(limits(in: path) == ["max_queued_messages 100000", "max_queued_bytes 33554432"])
        #expect(try commands == ["restart mosquitto"] && services.follow(board).changed.isEmpty)
        memory = 1900 << 20
        _ = try services.follow(board)
        try write(
            (read(path) ?? "").replacing("\nmax_queued_messages 400000", with: "\nmax_queued_messages 0"), to: path)
        _ = try services.follow(board)
        #expect(try limits(in: path) == ["max_queued_messages 0"] && services.follow(board).changed.isEmpty)
    }

    @Test func `a site's broker keeps the owner's limit and interval`() throws {
        let plugin = "/etc/mosquitto/conf.d/covey-stamps.conf"
        try write("sound", to: "/usr/lib/covey/install-stamps")
        try write("include_dir \(root)/etc/mosquitto/conf.d\n", to: "/etc/mosquitto/mosquitto.conf")
        memory = 8 << 30
        try install()
        #expect(
            try limits(in: Self.settings).first == "max_queued_messages 100000"
                && services.follow(setup()).changed.isEmpty)
        #expect(read(plugin)?.contains("save_interval 60\nplugin_opt_queue_messages 100000\n") == true)
        try write("max_queued_messages 300000\nautosave_interval 600\n", to: "/etc/mosquitto/conf.d/a.conf")
        _ = try services.follow(setup())
        #expect(limits(in: Self.settings).isEmpty)
        #expect(read(plugin)?.contains("save_interval 0\nplugin_opt_queue_messages 300000\n") == true)
        try write("max_queued_messages 500\n", to: "/etc/mosquitto/conf.d/a.conf")
        _ = try services.follow(setup())
        #expect(read(plugin)?.contains("plugin_opt_queue_messages 100000\n") == true)
        #expect(read(plugin)?.contains("plugin_opt_max_queued_messages 500\n") == true)
    }

    @Test func `a command of a person keeps the limits that the gateway has asked for`() throws {
        let path = "/etc/mosquitto/covey-sensors.acl"
        try services.install(#require(try setup(["address": nil])))
        _ = try services.follow(
            setup([
                "address": nil, "topic": "plant/+", "narrowed_topics": [String: [String]](),
                "commands": ["cmnd/pump/*"],
            ]))
        let list = read(path)
        #expect(list?.contains("topic deny plant/+\n# no command cmnd/pump/*\n") == true)
        try services.install(#require(try setup(["address": nil])))
        #expect(read(path) == list)
    }

    @Test func `the plugin is named only while mosquitto starts with it`() throws {
        let (settings, installer) = ("/etc/mosquitto/conf.d/covey-stamps.conf", "/usr/lib/covey/install-stamps")
        try write("sound", to: installer)
        try install()
        #expect(
            read(settings)?.contains("\nplugin /var/lib/covey-stamps/stamps.so\nplugin_opt_settings \(Self.settings)\n")
                == true)
        #expect(MosquittoSettings(read(settings) ?? "").accessLine == nil)
        try write("refused", to: installer)
        #expect(try services.follow(setup()).changed == [settings] && read(settings) == nil)
        #expect(commands == ["restart mosquitto"])
    }

    @Test func `a request that is not JSON does not keep the unit busy`() throws {
        try write("\0\0", to: "/run/covey/setup-request")
        #expect(SetupRequest.take(in: root + "/run/covey") == nil && read("/run/covey/setup-request.taken") == nil)
    }

    @Test func `a set-up that does not start is undone`() throws {
        try install()
        let before = [Self.settings, "/etc/covey/site-address.sh", Self.database].map(read)
        #expect(throws: (any Error).self) { try services.follow(setup(["port": 1884])) }
        #expect([Self.settings, "/etc/covey/site-address.sh", Self.database].map(read) == before)
        #expect(commands.last == "restart mosquitto" && read("/var/lib/covey-setup/undo.json") == nil)
    }

    @Test func `the last working files outlast a power cut during an update`() throws {
        try install()
        let working = try #require(read(Self.settings))
        let journal = try JSONSerialization.data(withJSONObject: [Self.settings: working])
        try write(String(decoding: journal, as: UTF8.self), to: "/var/lib/covey-setup/undo.json")
        try write(working.replacing("1883", with: "1884"), to: Self.settings)
        #expect(throws: (any Error).self) { try services.follow(setup(["port": 1884])) }
        #expect(read(Self.settings) == working)
    }

    @Test func `files with zeros are repaired, and a database with zeros is set aside`() throws {
        try install()
        let sound = read(Self.keepalived)
        for path in [Self.keepalived, Self.database] { try write("\0\0\0\0", to: path) }
        hasFailed = true
        let outcome = try services.follow(setup())
        #expect(outcome.changed == [Self.keepalived] && read(Self.keepalived) == sound)
        #expect(outcome.setAside.flatMap(read) == "\0\0\0\0" && read(Self.database) == nil)
    }

    @Test(
        arguments: [
            "/etc/mosquitto/conf.d/covey-site.conf", "/etc/mosquitto/covey-site.acl",
            "/etc/mosquitto/covey-site.passwd",
            "/etc/systemd/system/keepalived.service.d/covey.conf", "/etc/mosquitto/conf.d/covey-sensors.conf",
            "/etc/mosquitto/covey-sensors.acl",
        ], [[UInt8](repeating: 0xFF, count: 512), Array("Dec 31 kernel: stray text\n".utf8)])
    func `a damaged file of Covey is set aside and written anew`(path: String, damage: [UInt8]) throws {
        let request = try #require(try setup(path.contains("sensors") ? ["address": nil] : [:]))
        try services.install(request)
        let sound = read(path)
        try Data(damage).write(to: URL(fileURLWithPath: root + path))
        #expect(try services.follow(request).damaged == [path + ".damaged"])
        #expect(read(path) == sound && FileManager.default.contents(atPath: root + path + ".damaged") == Data(damage))
        #expect(try services.follow(request).changed.isEmpty)
    }

    @Test func `damage in Covey's part of the access list keeps the lines of a person`() throws {
        try install()
        let path = "/etc/mosquitto/covey-site.acl"
        let sound = (read(path) ?? "") + "user grafana\r\n\r\n  topic read a b\r\npattern c/%u\r\n"
        try write(sound.replacing("user operator", with: "stray text"), to: path)
        #expect(try services.follow(setup()).damaged.isEmpty && read(path) == sound)
    }

    @Test func `a new address must be in the board's network, and the installed one need not`() throws {
        try install()
        #expect(throws: (any Error).self) { try services.follow(setup(["address": "203.0.113.50"])) }
        #expect(read(Self.keepalived)?.contains("198.51.100.50/32") == true && commands.isEmpty)
        network = "203.0.113."
        #expect(try services.follow(setup(["port": 1885])).changed.contains(Self.settings))
        #expect(try services.follow(setup(["address": "203.0.113.50"])).changed.contains(Self.keepalived))
    }

    @Test func `the path of the lease stays one word of the shell`() throws {
        try services.install(#require(try setup(["lease_file": "/run/a'\u{301}b"])))
        #expect(read("/etc/covey/site-address.sh")?.contains("<'/run/a'\\''\u{301}b' ||") == true)
    }

    @Test func `a person's own file is never replaced or removed`() throws {
        try install()
        try write("vrrp_instance own {}\n", to: Self.keepalived)
        #expect(throws: (any Error).self) { try services.follow(setup(["address": "198.51.100.51"])) }
        _ = try services.follow(nil)
        #expect(read(Self.keepalived) == "vrrp_instance own {}\n" && !commands.contains("restart keepalived"))
        #expect(try services.uninstall() && !commands.contains("disable keepalived"))
    }

    @Test func `a request brings no text of its own into a file`() {
        let requests: [[String: Any]] = [
            ["address": "198.51.100.50\nnotify /bin/sh"], ["unicast_peers": ["}"]], ["port": 22],
            ["narrowed_topics": ["covey-set/#": ["a"]]], ["narrowed_topics": ["covey/#": ["a\nuser x"]]],
            ["lease_file": "/a\nreboot"],
            ["topic": "a\nuser x"], ["denied_topics": []], ["users": ["gateway": "gggggggg"]],
            ["users": ["gateway": "gggggggg", "sensor": "ssssssss\nroot:x", "operator": "oooooooo"]],
            ["users": ["gateway": "gggggggg", "sensor": "ssssssss", "operator": "oooooooo", "sensor+2": "xxxxxxxx"]],
        ]
        for request in requests { #expect(throws: BrokerSetup.SetupError.self, "\(request)") { try setup(request) } }
    }
}

/// The lines are those of mosquitto 2.0.11, 2.0.21 and 2.1.2.
@Suite struct BrokerLogTests {
    @Test(arguments: ["<unknown>", "bed 1"]) func `a client is named after two refusals, until it logs in`(id: String) {
        var log = BrokerLog()
        for count in 0..<2 {
            #expect(log.clientsWithRefusedLogin(now: .zero).isEmpty)
            log.read("1798581682: New connection from 10.0.0.7:4325\(count) on port 1883.", now: .zero)
            log.read("1798581682: Client \(id) disconnected, not authorised.", now: .zero)
        }
        #expect(log.clientsWithRefusedLogin(now: .zero) == ["10.0.0.7"])
        #expect(log.clientsWithRefusedLogin(now: .seconds(7200)).isEmpty)
        log.read("1798581683: New client connected from 10.0.0.7:43282 as bed 1 (p2, c1, k60, u'sensor2').", now: .zero)
        #expect(log.clientsWithRefusedLogin(now: .zero).isEmpty && log.users == ["10.0.0.7:43282": "sensor2"])
    }

    @Test func `a line with the client's address names its host`() {
        var log = BrokerLog()
        for client in ["bed [1] [10.0.0.7:1]", "bed [1] [10.0.0.7:2]", "covey-a [10.0.0.2:1]", "covey-a [10.0.0.2:2]"] {
            log.read("1: Client \(client) disconnected: not authorised.", now: .zero)
        }
        log.read("1: Client camera [10.0.0.8:1] disconnected: oversize packet.", now: .zero)
        #expect(log.clientsWithRefusedLogin(now: .zero) == ["10.0.0.7"])
        #expect(log.clientsWithOversizedMessage(now: .zero) == ["camera"])
    }

    @Test func `no host is blamed while several wait`() {
        var log = BrokerLog()
        for host in ["10.0.0.7", "10.0.0.8"] { log.read("1: New connection from \(host):1 on port 1883.", now: .zero) }
        for _ in 0..<2 { log.read("1: Client <unknown> disconnected, not authorised.", now: .zero) }
        log.read("1: Client camera disconnected due to oversize packet.", now: .zero)
        #expect(
            log.clientsWithRefusedLogin(now: .zero).isEmpty && log.clientsWithOversizedMessage(now: .zero) == ["camera"]
        )
    }
}
