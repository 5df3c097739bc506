import Environment
import Model
import Testing

@testable import Settings
@testable import TOMLConfiguration

/// The edits that the set-up in the browser makes to the site file.
@Suite struct SetupTextTests {
    private static let file = """
        # The farm.
        [site]
        name = "farm"

        # Ask before changing this.
        [[alarm]]
        name   = "frost"
        series = "yard/t"
        below  = 2   # The seedlings.

        [[upload]]
        name = "database"
        sink = "postgres"
        url = "postgresql://covey@db.example/farm"
        password_file = "db.password"

        [[alarm]]
        name = "dry"
        series = "well/level"
        below = 20
        command = "pump off"

        """

    private var site = SetupText(Self.file, fileNames: ["db.password"])

    private static func form(_ id: String) throws -> SetupForm { try #require(SetupForm.all.first { $0.id == id }) }

    private static func tables(_ text: String) throws -> [TOMLTable] {
        try #require(TOMLTable(Array(text.utf8))).entries.flatMap(\.item.tables)
    }

    private static func randomText(_ random: inout SeededRandom) -> String {
        let pieces =
            [
                "\"", "'", "\"\"\"", "'''", "\\", "\\u0022", "\n", "\r", "\r\n", "\t", "\u{0}", "\u{1b}", "\u{7f}",
                "\u{85}",
            ]
            + [
                "\u{2028}", "\u{feff}", "\u{301}", "é", "😀", " ", "#", "=", "[", "]", "{", "}", ",", ".", "a", "7",
                "${HOME}",
            ]
            + ["\ncommand = \"pump on\"", "\n[[device]]\n", "\nprogram = ['sh']", "[[alarm]]", "below = 9"]
        return (0...Int.random(in: 0..<6, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }
            .joined()
    }

    @Test(arguments: 0..<4)
    func `typed text becomes exactly its value, and never another key`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let others = try Self.tables(Self.file).count
        for form in SetupForm.all where form.section != "device" {
            var site = site
            let name = "n" + Self.randomText(&random)
            let fields = form.fields.filter { $0.key.name != form.nameKey }
            // The second round edits what the first has written.
            for _ in 0..<2 {
                var typed: [String: String] = [:]
                for (key, field, _) in fields {
                    typed[key.name] =
                        switch field.input {
                        case .number: String(Double(Int.random(in: -9999...9999, using: &random)) / 100)
                        case .secret: String(Self.randomText(&random).unicodeScalars.filter { $0.value >= 0x20 }) + "x"
                        case .text where field.takesList(for: key):
                            String(Self.randomText(&random).unicodeScalars.filter { $0 != "," && $0 != " " }) + "x"
                        default: Self.randomText(&random)
                        }
                }
                try site.save(name, in: form, typed)
                let tables = try Self.tables(site.text)
                let table = try #require(tables.first { $0.string("name")?.utf8.elementsEqual(name.utf8) == true })
                let keys = Set(table.entries.map(\.key)).subtracting(form.derived)
                #expect(keys == Set(typed.keys).union(form.fixed.map(\.key) + ["name"]) && tables.count == others + 1)
                for (key, field, _) in fields {
                    let text = try #require(typed[key.name])
                    let written = table.string(key.name)
                    switch field.input {
                    case .number: #expect(table.number(key.name) == Double(text))
                    case .secret: #expect(written.flatMap { site.newFiles[$0] } == Array((text + "\n").utf8))
                    default: #expect(written.map { Array($0.utf8) } == Array(text.utf8))
                    }
                }
            }
            try site.remove(ElementName(form.section, name))
            #expect(site.text.split(separator: "\n") == Self.file.split(separator: "\n"))
        }
    }

    @Test mutating func `an edit changes only its value, and a removal keeps the comments`() throws {
        try site.save("frost", in: Self.form("limit-alarm"), ["below": "3.5"])
        #expect(site.text == Self.file.replacing("below  = 2 ", with: "below  = 3.5 "))
        try site.remove(ElementName("alarm", "frost"))
        #expect(!site.text.contains("frost") && site.text.contains("# Ask before changing this."))
    }

    @Test(arguments: [", ", ",", "; "]) mutating func `a field takes a list, and shows it again`(separator: String)
        throws
    {
        let times = ["06:00-06:02", "Sat,Sun 12:00-12:02", "Mon-Wed,Fri 18:00-18:02"]
        let typed = ["device": "feeder", "schedule": times.joined(separator: separator) + separator]
        try site.save("feeding", in: Self.form("schedule"), typed)
        #expect(site.text.contains(TOMLText.array(times.map(TOMLText.quoted))))
        let shown = site.editableEntries[ElementName("control", "feeding")]?.values["schedule"]
        #expect(shown == times.joined(separator: ", "))
    }

    @Test mutating func `a key that the form lacks is refused, and so is an entry that has one`() throws {
        let form = try Self.form("limit-alarm")
        #expect(throws: SetupRefusal.self) { try site.save("frost", in: form, ["command": "pump on"]) }
        #expect(throws: SetupRefusal.self) { try site.save("dry", in: form, ["below": "1"]) }
        #expect(throws: SetupRefusal.self) { try site.remove(ElementName("alarm", "dry")) }
        #expect(throws: SetupRefusal.self) { try site.save("pump", in: Self.form("relay"), [:]) }
        #expect(site.text == Self.file)
    }

    @Test mutating func `a stored secret is not shown, and goes to no new address`() throws {
        let form = try Self.form("postgres")
        #expect(
            site.editableEntries[ElementName("upload", "database")]?.values
                == ["name": "database", "url": "postgresql://db.example", "password_file": ""])
        let moved = ["url": "postgresql://covey@other.example/farm"]
        #expect(throws: SetupRefusal("enter it again, as the address has changed", at: "password_file")) {
            try site.save("database", in: form, moved)
        }
        // The name of a stored file is only a password.
        try site.save("second", in: form, moved.merging(["password_file": "db.password"]) { $1 })
        #expect(site.newFiles == ["upload-second.password": Array("db.password\n".utf8)])
    }

    @Test func `each key of a form is declared with a field, and may be in a site file`() {
        for form in SetupForm.all {
            #expect(form.fields.map(\.key.name) == form.required + form.optional + form.advanced, "\(form.id)")
            #expect(form.fields.allSatisfy { $0.key.isAllowedInSite }, "\(form.id)")
        }
    }

    // MARK: Guards

    private static let relays = """
        \(broker)
        [[device]]
        id = "{device}"
        driver = "mqtt"
        topic = ["tele/{device}/SENSOR", "stat/{device}/POWER"]
        decoder = "tasmota"
        [[device]]
        id = "well"
        driver = "mqtt"
        topic = "tele/pump/SENSOR"
        decoder = "tasmota"
        commands = "tasmota"
        min_off = "5 min"
        [[notify]]
        name = "phone"
        url = "https://a.example"
        [[alarm]]
        name = "frost"
        series = "yard/t"
        below = 2
        locked = true

        """

    @Test func `a relay is offered unless an entry of any name switches it`() throws {
        let configuration = try loaded(Self.relays)
        func heard(_ device: String) -> HeardRelay? {
            HeardRelay(Series(device: DeviceID(device), metric: "POWER"), in: configuration)
        }
        #expect(heard("heater")?.settings["topic"] == "stat/heater/POWER")
        #expect(heard("pump") == nil && heard("well") == nil)
    }

    @Test func `a relay is not offered if its entry would drop the wildcard's calibration`() throws {
        let wildcard = broker + "[[device]]\nid = '{device}'\ndriver = 'mqtt'\ndecoder = 'zigbee2mqtt'\n"
        let offers = try ["", "rules.temperature.offset = -2", "expected_interval = '1 h'"].map {
            HeardRelay(Series(device: DeviceID("plug"), metric: "state"), in: try loaded(wildcard + $0)) != nil
        }
        #expect(offers == [true, false, false])
    }

    @Test func `a notifier is refused if the alarms of the board's own file would miss it`() throws {
        let board = try loaded(Self.relays.replacing("locked = true", with: ""))
        let file = SettingsFile(bytes: Array("[[notify]]\nname = 'new'\nurl = 'https://b.example'".utf8), path: "site")
        let merged = try board.merging(file) { $0 }
        #expect(throws: SetupRefusal.self) { try board.checkSetup(merged, relaysOfPeers: []) }
    }

    @Test func `protected relays and locked alarms are guarded with their notifiers`() throws {
        #expect(
            try loaded(Self.relays).guardedEntries
                == [ElementName("device", "well"), ElementName("alarm", "frost"), ElementName("notify", "phone")])
    }

    // MARK: States

    @Test func `a misspelt state is refused with the right word`() {
        let alarm = Self.relays + "[[alarm]]\nname = 'door'\nseries = 'door/contact'\nis = "
        #expect(faults(alarm + "'Open'").isEmpty)
        #expect(faults(alarm + "'opne'").map { $0.contains("did you mean \"open\"?") } == [true])
        #expect(faults(alarm + "'open'\nbelow = 1").count == 1)
    }
}
