import Duties
import Model
import Rules
import SiteVersions

/// The part of a site file that changes in a history, and the duties and rules that follow from it.
struct SiteFile {
    static let meter = Duty("device meter")
    static let pump = Duty("device pump")
    static let frost = Duty("alarm frost")
    static let quiet = Duty("alarm quiet")
    static let energy = Duty("derived energy")
    static let phone = Duty("notify phone")

    /// Frost switches it.
    static let heater = "heater"
    /// A control runs it when it is warm.
    static let fan = "fan"
    static let faultDelay = Duration.seconds(10)

    static let temperature = Series(device: DeviceID("soil"), metric: "temperature")
    static let power = Series(device: DeviceID("meter"), metric: "power", unit: "W")
    static let total = Series(device: .derived, metric: "energy", unit: "kWh")
    static let hold = Duration.seconds(12)
    static let silence = Duration.seconds(15)

    /// Frost begins below it.
    var limit: UInt8 = 2
    var hasPump = false
    /// The index of a gateway that cannot use this version; 255 for none.
    var refusedBy = UInt8.max

    init() {}

    init(_ version: SiteVersion) {
        limit = version.text[0]
        hasPump = version.text[1] != 0
        refusedBy = version.text[2]
    }

    var text: [UInt8] { [limit, hasPump ? 1 : 0, refusedBy] }

    var duties: [Duty] {
        [Self.meter, Self.frost, Self.quiet, Self.energy, Self.phone, .relay(Self.heater), .relay(Self.fan)]
            + (hasPump ? [Self.pump] : [])
    }

    var rules: RuleSet {
        var frost = AlarmRule(name: "frost", series: "soil/temperature")
        frost.below = Double(limit)
        frost.hold = Self.hold
        frost.notify = ["phone"]
        frost.command = [Self.heater, "on"]
        frost.clearCommand = [Self.heater, "off"]
        var quiet = AlarmRule(name: "quiet", series: "soil/temperature")
        quiet.silence = Self.silence
        quiet.notify = ["phone"]
        var cooling = ControlRule(name: "cooling", device: Self.fan)
        cooling.series = "soil/temperature"
        cooling.limits = ControlRule.Limits(on: .number(8), off: .number(5), raisesValue: false)
        cooling.maximumAge = Self.silence
        var energy = DerivedSeries(name: "energy", function: .energy, inputs: ["meter/power"])
        energy.interval = .seconds(2)
        energy.maximumAge = .seconds(60)
        var rules = RuleSet()
        rules.alarms = [(frost, Self.frost), (quiet, Self.quiet)].map {
            RuleSet.Alarm($0, duty: $1.id)
        }
        rules.notifiers = [RuleSet.Notifier("phone", duty: Self.phone.id, faultDelay: Self.faultDelay)]
        rules.controls = [cooling]
        rules.relays = [Self.heater, Self.fan].map { Relay($0, isShared: true, safeLevel: false, timeout: .seconds(2)) }
        rules.siteName = "site"
        rules.derived = [(Self.energy.id, energy)]
        return rules
    }
}
