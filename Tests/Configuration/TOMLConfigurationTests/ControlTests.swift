import Settings
import TOMLConfiguration
import Testing

private let relay = broker + "\n[[device]]\nid = 'p'\ndriver = 'mqtt'\ntopic = 'tele/p/SENSOR'\ndecoder = 'tasmota'\n"
private let output = "[[device]]\nid = 'o'\ndriver = 'gpio'\nline = 1\nmode = 'output'\n"
private let cluster = "\n[cluster]\nlisten = '127.0.0.1:1'\n"

@Suite struct ControlTests {
    private static let mistakes: [(String, String)] = [
        ("[[state]]\nname = 'a'\nmodel = 'casual'", "did you mean \"causal\"?"),
        ("[[state]]\nname = '../a'", "letters, digits"),
        ("[[state]]\nname = 'a'\nvoters = ['x']", "has no meaning with model"),
        ("[[state]]\nname = 'a'\nmodel = 'linearizable'\nvoters = ['x', 'y']", "there is no [cluster]"),
        ("\(relay)commands = 'shelly'", "needs `command_topic`"),
        ("\(relay)commands = 'tasmota'\nstate_topic = 'cmnd/p/POWER'", "would confirm itself"),
        ("\(relay)command_topic = 'a'", "with `commands`"),
        ("\(output)interlock = 'x'", "not another relay"),
        ("\(output)debounce = '1 ms'", "no meaning with mode"),
    ]

    @Test(arguments: mistakes) func mistakesHaveOneClearFault(text: String, expected: String) {
        let found = faults(text + "\n")
        #expect(found.count == 1 && found[0].contains(expected), "\(found)")
    }

    @Test func aRelayInAClusterNeedsNoBucket() {
        let device = "\(relay)commands = 'tasmota'\(cluster)"
        let alarm = "[[alarm]]\nname = 'a'\nseries = 'p/t'\nbelow = 2\n"
        #expect(faults(device) == [])
        #expect(faults("\(device)[[control]]\nname = 'c'\ndevice = 'p'\nschedule = ['06:00-07:00']\n") == [])
        #expect(faults("\(device)\(alarm)command = ['p', 'on']\nclear_command = ['p', 'off']\n") == [])
        #expect(faults("\(device)\(alarm)command = ['p', 'pulse', '5s']\n") == [])
    }

    @Test(arguments: [("p/t", 2, false), ("p/t", 17, true), ("p/corner", 2, true)])
    func `an alarm that a satisfied control would overrule gets a warning`(series: String, limit: Int, warns: Bool)
        throws
    {
        let control = "[[control]]\nname = 'c'\ndevice = 'p'\nseries = 'p/t'\non_below = 16\noff_above = 18\n"
        let alarm = "[[alarm]]\nname = 'a'\nseries = '\(series)'\nbelow = \(limit)\ncommand = ['p', 'on']\n"
        let notes = try loaded("\(relay)commands = 'tasmota'\n\(control)\(alarm)").notes
        #expect(notes.contains { $0.message.contains("is satisfied") } == warns)
    }

    @Test(arguments: [("p/t", "", true), ("p/t", "max_age = '2 min'", false), ("p/corner", "", false)])
    func `an alarm that outlasts the control of its relay gets a warning`(series: String, key: String, warns: Bool)
        throws
    {
        let control = "[[control]]\nname = 'c'\ndevice = 'p'\nseries = 'p/t'\non_below = 16\noff_above = 18\n"
        let alarm = "[[alarm]]\nname = 'a'\nseries = '\(series)'\nbelow = 2\ncommand = ['p', 'on']\n\(key)\n"
        let notes = try loaded("\(relay)commands = 'tasmota'\n\(control)max_age = '2 min'\n\(alarm)").notes
        #expect(notes.contains { $0.message.contains("gives up after 2 min") } == warns)
    }

    @Test func `the timer of a Zigbee relay needs its endpoint, and has a limit`() throws {
        let device =
            "\(relay)commands = 'zigbee2mqtt'\ncommand_topic = 'z/p/set'\nendpoint = 'l2'\ndead_man_timer = '2 h'\n"
        #expect(faults(device).contains { $0.contains("`countdown`") })
        let notes = try loaded(device + #"verbs.on = { payload = '{"state":"ON","on_time":{timer}}', state = 'ON' }"#)
            .notes
        #expect(["6553 s", "a different relay"].allSatisfy { text in notes.contains { $0.message.contains(text) } })
    }

    @Test(arguments: ["2", "3", "'GPIO3'"])
    func theCheckWarnsOfTheFixedPullUpsOfARaspberryPi(line: String) throws {
        let text: String = output.replacing("line = 1", with: "line = \(line)")
        let advice: String = try loaded(text).installationAdvice[0]
        #expect(advice.contains("use another line") && !advice.contains("holds the safe level"))
        #expect(try loaded(text + "active_low = true").installationAdvice[0].hasPrefix("output o: fit a pull-up"))
        #expect(try loaded(output).installationAdvice[0].hasPrefix("output o: fit a pull-down"))
    }

    @Test func theCheckRecommendsAResistorAndAWitness() throws {
        let advice = try loaded(
            "\(output)active_low = true\(cluster)[[state]]\nname = 'a'\nmodel = 'linearizable'\nvoters = ['x', 'y']\n"
        ).installationAdvice
        #expect(advice.count == 2 && advice[0].contains("pull-up resistor") && advice[1].contains("as a witness"))
    }

    @Test(
        arguments: [
            ("on_above = 0, off_below = 0", "never switches off"), ("on_above = 1, off_below = 0", "never switches on"),
            ("on_below = 1, off_above = 1", "never switches off"), ("on_above = 0.5, off_below = 0.5", nil),
            ("above = 1", "never begins"), ("above = 0, hysteresis = 0.5", "never ends"), ("above = 0", nil),
            ("below = 1", nil), ("above = 5, window = '1 h', aggregate = 'starts'", nil),
            ("above = 0, silent = '30 min'", "rests for 30 min"),
        ] as [(String, String?)])
    func `a rule that cannot work with a contact gets a warning`(keys: String, warning: String?) throws {
        let rule = keys.hasPrefix("on_") ? "control = [{ device = 'pump'" : "alarm = [{ notify = []"
        let text = """
            device = [{ id = 'float', driver = 'gpio', line = 4 }, { id = 'pump', driver = 'gpio', line = 5, mode = 'output' }]
            \(rule), name = 'sump', series = 'float/level', \(keys) }]
            """
        let notes = try loaded(text).notes.map(\.message).filter { $0.contains("float/level") }
        #expect(notes.map { $0.contains(warning ?? "") } == (warning == nil ? [] : [true]), "\(notes)")
    }
}
