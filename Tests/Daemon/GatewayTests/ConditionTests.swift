import Environment
import Model
import Settings
import TOMLConfiguration
import Testing

@testable import GatewayStatus

@Suite struct ConditionTests {
    private func at(_ seconds: Int64) -> MonotonicInstant { MonotonicInstant(nanoseconds: seconds * 1_000_000_000) }

    @Test func `codes are distinct`() { #expect(Set(ConditionKind.all.map(\.code)).count == ConditionKind.all.count) }

    @Test func `losses of earlier processes are no growth, and a series of losses ends after its limit`() {
        var history = ConditionHistory()
        func amount(_ value: UInt64, _ seconds: Int64) -> UInt64? {
            defer { _ = history.date([], now: at(seconds), wall: UnixTime(0)) }
            return history.growth(of: "refused", value: value, within: .seconds(100), now: at(seconds))?.amount
        }
        #expect([amount(7, 0), amount(9, 10), amount(10, 60), amount(10, 159)] == [nil, 2, 3, 3])
        #expect([amount(10, 160), amount(11, 170), amount(4, 180)] == [nil, 1, nil])
    }

    @Test func `a condition keeps its beginning while it lasts, also if the clock is set`() {
        var history = ConditionHistory()
        func since(_ text: String?, _ seconds: Int64, wall: Int64) -> Int64? {
            let conditions = text.map { [Condition(.sinkUnavailable, "cloud", $0)] } ?? []
            return history.date(conditions, now: at(seconds), wall: UnixTime(wall * 1000)).first?.since.map {
                $0.rawValue / 1000
            }
        }
        #expect([since("a", 5, wall: 105), since("b", 9, wall: 109), since("b", 15, wall: 9015)] == [105, 105, 9005])
        #expect([since(nil, 20, wall: 9020), since("a", 30, wall: 9030)] == [nil, 9030])
    }

    @Test func `conditions of other gateways are warnings that say how severe they are there`() {
        func reported(_ kind: ConditionKind, by peer: String?) -> Condition {
            var condition = Condition(kind, "", kind.code)
            condition.peer = peer
            return condition
        }
        let own = [
            reported(.sinkUnavailable, by: nil), reported(.peerMissing, by: nil), reported(.matchesNothing, by: nil),
        ]
        let shown = PeerConditions.merge(
            [
                reported(.sinkUnavailable, by: "a"), reported(.sinkUnavailable, by: "a"),
                reported(.matchesNothing, by: "a"),
                reported(.deviceStale, by: "a"), reported(.diskHung, by: "b"), reported(.deviceStale, by: "b"),
            ], into: own)
        #expect(
            shown.map(\.text) == [
                "sink-unavailable", "peer-missing", "gateway b has failed: disk-hung",
                "gateway a is degraded: sink-unavailable", "matches-nothing", "gateway a: device-stale",
            ])
        #expect(shown.allSatisfy { $0.peer == nil || $0.severity == .warning })
        #expect(PeerConditions.published(shown) == [own[0], own[2]])
        let many = PeerConditions.merge((0..<40).map { reported(.diskHung, by: "g\($0)") }, into: [])
        #expect(many.count == 33 && many.last?.text == "other gateways have 8 more conditions")
    }

    private static let shed =
        "[[broker]]\nname = 'b'\nurl = 'mqtt://b'\n[[device]]\nid = 'shed'\ndriver = 'mqtt'\ntopic = 't'\ndecoder = 'tasmota'\n"
    private static let heater = "[[device]]\nid = 'heater'\ndriver = 'gpio'\nline = 1\nmode = 'output'"
    private static let alarm = "[[alarm]]\nname = 'frost'\nbelow = 2\n"

    @Test(
        arguments: [
            (alarm + "series = '*/temperature'", #"matches-nothing: did you mean "*/AM2301.Temperature"?"#),
            (alarm + "series = 'shd/level'", #"matches-nothing: did you mean "shed/level"?"#),
            (alarm + "series = 'Temperature'", #"matches-nothing: did you mean "*/AM2301.Temperature"?"#),
            (alarm + "series = 'shed2/level'", "matches-nothing: " + ConditionKind.matchesNothing.remedy),
            (
                alarm + "series = 'shed'\ncommand = ['heater', 'onn']\n" + heater,
                "matches-nothing: correct the command of the [[alarm]]"
            ),
            (alarm + "series = 'shed'\ncommand = ['heater', 'pulse', '5s']\n" + heater, nil),
            ("[[upload]]\nname = 'u'\nsink = 'file'\npath = 'f'\nonly = 'heater/command'\n" + heater, nil),
            (alarm + "series = '*/*Temperature'", nil), (alarm + "series = 'shed'", nil),
            (alarm + "series = 'shed/mode'", "input-unusable: " + ConditionKind.inputUnusable.remedy),
            (
                alarm + "series = 'shed'\ncommand = ['heatr', 'on']\n" + heater,
                #"matches-nothing: did you mean "heater"?"#
            ),
            (
                "rules.Raw = { rename = 'level' }\n" + alarm + "series = 'shed/Raw'",
                #"matches-nothing: a rule renames Raw: use "level""#
            ),
            (
                alarm + "series = 'shed/door'",
                #"input-unusable: write is = "true" or is = "false" in place of the limits"#
            ),
            (
                "[[control]]\nname = 'c'\ndevice = 'heater'\nseries = 'shed/door'\non_above = 0\noff_below = 0\n"
                    + heater,
                #"input-unusable: write on_when = "true" in place of the limits"#
            ),
            ("rules.Levl = { scale = 2 }", #"matches-nothing: did you mean "level"?"#),
            ("rules.'*.Temp*' = { scale = 2 }", nil),
            ("units = { Temperature = 'K' }", #"matches-nothing: did you mean "AM2301.Temperature"?"#),
            ("paths = ['level', 'AM2301.Temperatur']", #"matches-nothing: did you mean "AM2301.Temperature"?"#),
            (
                "[[derived]]\nname = 'd'\nfunction = 'sum'\nseries = ['shed/Level']",
                #"matches-nothing: did you mean "shed/level"?"#
            ),
            (
                "[[upload]]\nname = 'u'\nsink = 'file'\npath = 'f'\nexcept = 'Shed'",
                #"matches-nothing: did you mean "shed"?"#
            ),
        ] as [(String, String?)])
    func `names that match nothing are reported with the nearest one`(more: String, expected: String?) throws {
        let configuration = try GatewayConfiguration.load(text: Self.shed + more, path: "/covey.toml", files: .none)
            .get()
        let timestamp = Timestamp(
            boot: BootID(high: 1, low: 2), uptime: Microseconds(0), wallOffset: Microseconds(0), isTrusted: true)
        let latest = [
            ("AM2301.Temperature", Value.number(1)), ("level", .number(2)), ("mode", .text("eco")),
            ("door", .flag(true)),
        ].map {
            Reading(series: Series(device: DeviceID("shed"), metric: $0), timestamp: timestamp, value: $1)
        }
        let found = References(configuration, latest: latest, elements: [DeviceID("shed"): "shed"])
            .conditions
        #expect(found.map { "\($0.code): \($0.remedy)" } == expected.map { [$0] } ?? [])
    }

    @Test func `an alarm matches a series that only another gateway of the site has stored`() throws {
        let text = "[[alarm]]\nname = 'low'\nseries = 'tank/level'\nbelow = 20"
        let configuration = try GatewayConfiguration.load(text: Self.shed + text, path: "/covey.toml", files: .none)
            .get()
        let level = Series(device: DeviceID("tank"), metric: "level")
        #expect(References(configuration, latest: [], elements: [:]).conditions.count == 1)
        #expect(References(configuration, latest: [], heard: [level], elements: [:]).conditions.isEmpty)
    }

    @Test func `a rule matches the stored series of a device that has not sent since the start`() throws {
        let text = """
            [[broker]]
            name = 'b'
            url = 'mqtt://b'
            [[device]]
            id = '{device}'
            driver = 'mqtt'
            decoder = 'tasmota'
            rules.power = { scale = 2 }
            """
        let configuration = try GatewayConfiguration.load(text: text, path: "/covey.toml", files: .none).get()
        let timestamp = Timestamp(
            boot: BootID(high: 1, low: 2), uptime: Microseconds(0), wallOffset: Microseconds(0), isTrusted: true)
        let latest = [("cellar", "level"), ("meter", "power")].map {
            Reading(series: Series(device: DeviceID($0), metric: $1), timestamp: timestamp, value: .number(1))
        }
        let elements = [DeviceID("cellar"): "{device}"]
        #expect(References(configuration, latest: latest, elements: elements).conditions.isEmpty)
        #expect(References(configuration, latest: [latest[0]], elements: elements).conditions.count == 1)
    }
}
