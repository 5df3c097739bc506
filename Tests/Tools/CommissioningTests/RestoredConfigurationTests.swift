import Commissioning
import Model
import TOMLConfiguration
import Testing

@Suite struct RestoredConfigurationTests {
    @Test(
        "The replacement of a gateway gets its name and node id, wherever the configuration has room for them",
        arguments: [
            "", "# comment only", "[[broker]]\nname = \"a\"\nurl = \"mqtt://127.0.0.1\"\n",
            "[gateway]\nclock = \"ntp\"\n", "  [ gateway ] # here\nname = \"shed\"\n[log]\nlevel = \"info\"",
            "[gateway]\nname = \"shed\"\nnode = \"00000000000000070000000000000009\"\n",
        ])
    func identity(text: String) throws {
        let node = NodeID(high: 7, low: 9)
        let restored = try #require(
            RestoredConfiguration(text: text, name: "shed", node: node, path: "/etc/covey/covey.toml"))
        #expect(restored.configuration.gateway.name == "shed")
        #expect(restored.configuration.gateway.node == node)
        for line in text.split(separator: "\n") { #expect(restored.text.contains(line)) }
    }

    @Test("A configuration that has another node id, or that this version cannot read, is not used")
    func unusable() {
        let node = NodeID(high: 7, low: 9)
        for text in ["[gateway]\nnode = \"00000000000000010000000000000001\"", "[future]\nx = 1", "[gateway"] {
            #expect(RestoredConfiguration(text: text, name: "shed", node: node, path: "/x.toml") == nil)
        }
    }

    @Test("A configuration is checked with the template of its backup, which is not written yet")
    func template() {
        let text = "[[device]]\nid = 'meter'\ndriver = 'modbus'\nhost = '10.0.0.8'\ntemplate = 'meter.toml'\n"
        let files = ["/absent/meter.toml": Array("registers.power = { address = 4 }\n".utf8)]
        #expect(RestoredConfiguration(text: text, name: "shed", node: nil, path: "/absent/covey.toml") == nil)
        #expect(
            RestoredConfiguration(text: text, name: "shed", node: nil, path: "/absent/covey.toml", files: files) != nil)
    }
}
