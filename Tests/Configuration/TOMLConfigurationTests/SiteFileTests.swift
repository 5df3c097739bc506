import Model
import Rules
import Settings
import Testing

@testable import TOMLConfiguration

@Suite struct SiteFileTests {
    private static let local = """
        [gateway]
        name = "north"
        [cluster]
        key_file = "key"
        [[broker]]
        name = "private"
        url = "mqtt://10.0.0.9"
        username = "north"
        password_file = "private.password"
        [[device]]
        id = "tide"
        driver = "simulated"

        """

    private func merged(_ text: String) throws -> GatewayConfiguration {
        try loaded(Self.local).merging(SettingsFile(bytes: Array(text.utf8), path: "site")) {
            "/attached/" + $0
        }
    }

    private func faults(_ text: String) -> [String] {
        do { _ = try merged(text) } catch { return (error as? ConfigurationErrors)?.lines ?? ["\(error)"] }
        return []
    }

    private static let frost = "[[alarm]]\nname = 'frost'\nseries = '*/t'\nbelow = 2\n"

    private static func notifier(_ name: String) -> String {
        "[[notify]]\nname = '\(name)'\nurl = 'https://a.example'\n"
    }

    private func merged(board: String, site: String) throws -> GatewayConfiguration {
        try loaded("[cluster]\nlisten = '127.0.0.1:1'\n" + board).merging(
            SettingsFile(bytes: Array(site.utf8), path: "site")
        ) { $0 }
    }

    @Test(arguments: [
        ("", "", ["other"]), (notifier("own"), "", ["own"]), ("", "notify = []", []),
        (notifier("own") + "heartbeat = '1 min'\n", "", ["other"]),
        (notifier("own"), "notify = ['other', 'own']", ["other", "own"]),
    ])
    func `an alarm uses the notifiers of the other file if it names them, or has none`(
        own: String, key: String, expected: [String]
    ) throws {
        let (one, other) = (own + Self.frost + key, Self.notifier("other"))
        for configuration in try [merged(board: one, site: other), merged(board: other, site: one)] {
            #expect(configuration.monitoring.alarms.map(\.notify) == [expected])
            #expect(configuration.missingNameWarnings(notifiersOfPeers: []).isEmpty)
        }
    }

    @Test(arguments: ["", "broker = 'other'\n"]) func `a relay uses the broker of the other file`(key: String) throws {
        let relay = """
            [[control]]
            name = 'light'
            device = 'p'
            schedule = '06:00-07:00'
            [[device]]
            id = 'p'
            driver = 'mqtt'
            topic = 'tele/p/SENSOR'
            decoder = 'tasmota'
            commands = 'tasmota'
            \(key)
            """
        let broker = "[[broker]]\nname = 'other'\nurl = 'mqtt://a.example'\n"
        for configuration in try [merged(board: relay, site: broker), merged(board: broker, site: relay)] {
            #expect(configuration.sources(at: "other").count == 1 && configuration.relays.map(\.device) == ["p"])
            #expect(configuration.missingNameWarnings(notifiersOfPeers: []).isEmpty)
        }
        let warnings = try merged(board: relay, site: "").missingNameWarnings(notifiersOfPeers: [])
        #expect(warnings.map(\.subject) == [#"[[device]] "p""#])
    }

    @Test func `a name that the other file has lost is a warning, unless a peer has it`() throws {
        let configuration = try merged(board: "", site: Self.frost + "notify = 'red'")
        let warnings = configuration.missingNameWarnings(notifiersOfPeers: [])
        #expect(warnings.map(\.text) == [#"[[alarm]] "frost" lacks the [[notify]] "red""#])
        #expect(configuration.missingNameWarnings(notifiersOfPeers: ["red"]).isEmpty)
    }

    private static func upload(_ sink: String, _ lines: String) -> String {
        "[[upload]]\nname = 'u'\nsink = '\(sink)'\n" + lines
    }

    @Test(arguments: [
        ("[[device]]\nid = 'x'\ndriver = 'exec'\ncommand = ['sh']", 3),
        ("[[device]]\nid = 'x'\ndriver = 'file'\npath = '/etc/shadow'", 3),
        ("[[device]]\nid = 'x'\ndriver = 'gpio'\nline = 4", 3),
        ("[[device]]\nid = 'x'\ndriver = 'modbus'\nserial = '/dev/ttyS0'\nregisters.a = { address = 0 }", 4),
        ("device = [{ id = 'x', driver = 'exec', command = ['sh'] }]", 1),
        (upload("file", "path = '/var/lib/covey/ring'"), 3),
        (upload("http", "url = 'file:///etc/shadow'"), 4),
        (upload("http", "url = 'https://a.example'\ntoken_file = '/etc/covey/cluster.key'"), 5),
        (
            upload(
                "postgres", "url = 'postgresql://u@a.example/d?sslmode=a\u{600}&passfile=/x'\npassword_file = 'token'"),
            4
        ),
        (upload("http", "url = 'https://a.example'\ntoken_file = '../token'"), 5),
        (upload("https", "url = 'https://a.example'"), 3),
        (upload("postgres", "url = 'postgresql://u@a.example/d?passfile=/etc/covey/cluster.key'"), 4),
        (upload("postgres", "url = 'postgresql://u@a.example/d?ssl%6bey=/etc/covey/api.key'"), 4),
        (upload("postgres", "url = 'postgresql://u@%2Frun%2Fpostgresql/d'"), 4),
        (upload("kafka", "servers = 'a:1'\nproperties = { 'plugin.library.paths' = '/tmp/x.so' }"), 5),
        (upload("kafka", "servers = 'a:1'\nproperties = { 'sasl.kerberos.kinit.cmd' = 'sh' }"), 5),
        ("[[broker]]\nname = 'private'\nurl = 'mqtt://a.example'", 1),
        ("[[device]]\nid = 'tide'\ndriver = 'simulated'\nmean = 1", 1),
        ("[api]\nlisten = '127.0.0.1:8470'", 1),
        ("[gateway]\ndata_dir = '/tmp'", 1),
        ("[site]\naddress = \"10.0.0.50 }\\nnotify /bin/sh\"", 2),
        ("[site]\naddress = '10.0.0.50'\n[[notify]]\nname = 'n'\ntopic = 'a b'", 3),
    ])
    func `it cannot run programs, reach files, or redirect what is local`(text: String, line: Int) {
        #expect(faults(text).contains { $0.hasPrefix("site:\(line):") }, "\(faults(text))")
    }

    @Test func `its elements join the local ones, and its files are those that came with it`() throws {
        let configuration = try merged(
            "[[device]]\nid = 'tide'\ndriver = 'simulated'\n"
                + Self.upload("http", "url = 'https://a.example'\ntoken_file = 'token'"))
        #expect(configuration.site != nil && configuration.devices.map(\.id) == ["tide"])
        #expect(configuration.brokers.map(\.name) == ["private"] && configuration.files.contains("/attached/token"))
    }

    @Test func `a key is refused in a site file unless its declaration allows it`() {
        let file = SettingsFile(bytes: Array("[part]\nold = true\nnew = true".utf8), path: "site")
        let error = #expect(throws: ConfigurationErrors.self) {
            try file.read(files: .none, attachments: { $0 }) { document in
                document.section("part", inSite: true, "") { table in
                    [table.optional("old", .flag, inSite: true, ""), table.optional("new", .flag, "")]
                }
            }
        }
        #expect(error?.errors.map(\.message) == ["a site file may not have `new`"])
    }

    @Test func `the example is valid`() throws {
        let file = SettingsFile(bytes: Array(try shipped("Config/site.toml").utf8), path: "site")
        let configuration = try GatewayConfiguration.empty.merging(file) { "/" + $0 }
        #expect(configuration.site?.address != nil)
    }
}
