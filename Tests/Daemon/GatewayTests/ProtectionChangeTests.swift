import GatewaySetup
import MQTTLink
import Model
import Settings
import TOMLConfiguration
import Testing

@Suite struct ProtectionChangeTests {
    private static let output = "[[device]]\nid = 'o'\ndriver = 'gpio'\nline = 1\nmode = 'output'\n"
    private static let relay = """
        cluster.listen = "127.0.0.1:1"
        state = [{ name = "commands", model = "linearizable" }]
        broker = [{ name = "local", url = "mqtt://127.0.0.1" }]
        [[device]]
        id = "pump"
        driver = "mqtt"
        topic = "tele/pump/SENSOR"
        decoder = "tasmota"
        commands = "tasmota"

        """

    private func load(_ text: String) throws -> GatewayConfiguration {
        try GatewayConfiguration.load(text: text, path: "/covey.toml", files: .none).get()
    }

    @Test func `a site keeps the queue of a board's own gateway for a week, and its stamps everywhere as long`() throws
    {
        let site = try load("site.address = '10.0.0.50'\ncluster.key_file = 'key'").reading(peers: [
            ("east", "10.0.0.3")
        ])
        #expect(site.brokers.map(\.sessionExpiry) == [.seconds(7 * 86_400), .seconds(3600)])
        #expect(site.brokers.allSatisfy { $0.longestSession == .seconds(7 * 86_400) })
        #expect(site.brokers.allSatisfy { $0.settings(commitWindow: .zero).version == .version5 })
    }

    @Test func `the broker of a board that has left is disconnected`() throws {
        let site = try load(
            "site.address = '10.0.0.50'\ncluster.key_file = 'key'\n[[device]]\nid = 'a'\ndriver = 'mqtt'\ntopic = 'a'\ndecoder = 'json'"
        )
        var running = RunningConfiguration(site, since: UnixTime(0))
        _ = running.reload(site.reading(peers: [("east", "10.0.0.3"), ("south", "10.0.0.2")]), at: UnixTime(0))
        let steps = running.reload(site.reading(peers: [("south", "10.0.0.2")]), at: UnixTime(0))
        #expect(steps.unusedBrokers.map(\.name) == ["site@east"])
    }

    @Test(arguments: [("requires = 'a/b > 1'", []), ("min_on = '1 s'", ["[[device]] o"])])
    func `a GPIO output needs a restart only for what the output service applies`(key: String, waiting: [String]) throws
    {
        #expect(try ConfigurationChange(started: load(Self.output), new: load(Self.output + key)).waiting == waiting)
    }

    @Test(arguments: [("", 60), ("min_off = '1 min'", 10)])
    func `the broker of a protected relay has a short keep-alive`(key: String, seconds: Int) throws {
        let configuration = try load(Self.relay + key)
        #expect(
            configuration.settings(of: configuration.brokers[0], commitWindow: .zero).keepAlive == .seconds(seconds))
    }

    @Test(arguments: ["greenhouse", "pump-house", "cold-store", "site"])
    func `the example sites load without notes`(name: String) throws {
        let root = #filePath.split(separator: "/").dropLast(4).joined(separator: "/")
        let site = try GatewayConfiguration.empty.merging(SettingsFile(path: "/\(root)/Config/\(name).toml")) { $0 }
        #expect(site.siteNotes.isEmpty)
    }
}
