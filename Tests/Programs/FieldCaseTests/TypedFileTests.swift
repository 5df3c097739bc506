import APIDocuments
import Foundation
import TestKit
import Testing

/// Files as users type and save them.
@Suite("Files typed by users")
struct TypedFileTests {
    private static let mark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// UTF-16 with a byte order mark: the encoding that the Windows editor calls "Unicode".
    private static func utf16(_ text: String) -> [UInt8] {
        [0xFF, 0xFE] + text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    }

    private static let configurations: [(text: [UInt8], fault: String)] = [
        (
            Array("[gateway]\nname = \u{201C}greenhouse-a\u{201D}\n".utf8),
            "2:8: not a valid TOML value: \"\u{201C}greenhouse-a\u{201D}\" (these are typographic quotes; write \"greenhouse-a\")"
        ),
        (utf16("[gateway]\r\nname = \"x\"\r\n"), "1:1: this file is in UTF-16 (save it as UTF-8)"),
        (
            Array("[cluster]\nlisten = \"0.0.0.0:8472\"\nkey_file = \"/etc/covey/no-such.key\"\n".utf8),
            "3:1: `key_file`: /etc/covey/no-such.key: No such file or directory; make it with: covey key generate /etc/covey/no-such.key"
        ),
    ]

    @Test("`covey check` reports typing errors in a configuration, with their positions", arguments: configurations)
    func configuration(text: [UInt8], fault: String) async throws {
        let folder = NSTemporaryDirectory() + "covey-typed-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let path = folder + "/covey.toml"
        try Data(text).write(to: URL(fileURLWithPath: path))
        let check = try ChildProcess(Site.program, ["check", path])
        #expect(await check.waitForExit() == .exited(1))
        #expect(check.log == ["\(path):\(fault)"])
    }

    @Test("Passwords and certificates work as editors save them, and unreadable encodings are reported")
    func secrets() async throws {
        let site = try await Site()
        await site.broker.stop()
        let certificates = try await Certificates.make(in: site.directory)
        let passwords = site.directory + "/passwords"
        try MosquittoBroker.write("north:s3cret\n", to: passwords)
        let hash = try ChildProcess("/usr/bin/mosquitto_passwd", ["-U", passwords])
        #expect(await hash.waitForExit() == .exited(0))
        try site.broker.configure(
            options: [
                "allow_anonymous false", "password_file \(passwords)", "cafile \(certificates.authority)",
                "certfile \(certificates.certificate("server"))", "keyfile \(certificates.key("server"))",
            ])
        try await site.broker.start()

        func write(_ bytes: [UInt8], to name: String) throws {
            try Data(bytes).write(to: URL(fileURLWithPath: "\(site.directory)/\(name)"))
        }
        try write(
            Self.mark + Array(try Data(contentsOf: URL(fileURLWithPath: certificates.authority))), to: "typed.pem")
        let keys = """
            url = "mqtts://127.0.0.1:\(site.broker.port)"
            ca_file = "typed.pem"
            username = "north"
            password_file = "password"
            """
        let text = try String(contentsOfFile: site.configuration, encoding: .utf8)
            .replacing("url  = \"mqtt://127.0.0.1:\(site.broker.port)\"", with: keys)
        try MosquittoBroker.write(text, to: site.configuration)
        // An old Windows code page.
        try write([0x67, 0xE4, 0x72, 0x74, 0x0A], to: "password")
        let check = try ChildProcess(Site.program, ["check", site.configuration])
        #expect(await check.waitForExit() == .exited(1))
        #expect(check.log.contains { $0.contains("password is not UTF-8 text: save it as UTF-8") }, "\(check.log)")
        for bytes in [Self.mark + Array("s3cret\r\n".utf8), Self.utf16("s3cret\r\n")] {
            try write(bytes, to: "password")
            // This returns when the broker has confirmed the subscriptions.
            try await site.start()
            #expect(try await site.status().health == .ok)
            #expect(await site.terminate() == .exited(0))
        }
        await site.end()
    }

    @Test("A text that begins like a formula is exported as text for spreadsheets")
    func formula() async throws {
        let site = try await Site(more: FieldCase.device("shop", "shop/notes", "json"))
        try await site.start()
        try await CountingPublisher(port: site.broker.port, clientID: "device").publish(count: 1) { _ in
            ("shop/notes", Array(#"{"note":"=1+1"}"#.utf8))
        }
        #expect(try await site.readings() == ["shop/note =1+1"])
        let csv = try await site.runCommand("query", "shop", "--format", "csv").lines
        #expect(csv.last?.contains(",shop,note,'=1+1,") == true, "\(csv)")
        await site.end()
    }

    @Test("A `last_seen` in seconds is recognized")
    func lastSeen() async throws {
        let site = try await Site(more: FieldCase.device("{device}", "zigbee2mqtt/{device}", "zigbee2mqtt"))
        try await site.start()
        _ = await site.terminate()
        let time = Int(Date().timeIntervalSince1970) - 3600
        try await CountingPublisher(port: site.broker.port, clientID: "device").publish(count: 1) { _ in
            ("zigbee2mqtt/fridge", Array(#"{"temperature":21.5,"last_seen":\#(time)}"#.utf8))
        }
        try await site.start()
        let rows = try await site.rows()
        #expect(rows.map(\.text) == ["fridge/temperature 21.5 °C"])
        #expect(rows.map(\.t) == [time * 1000])
        await site.end()
    }
}
