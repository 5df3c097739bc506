package import Model

/// Supervises the process itself, across its starts: a trap of Swift ends it, and systemd starts it again. Pure.
///
/// | the last run | is taken for |
/// |---|---|
/// | has called ``stop()`` | a stop, which ends all consequences of earlier crashes |
/// | has not, and the kernel is still the same | a crash |
/// | has not, and the board has booted since | a power cut |
///
/// After five crashes in a row, the optional parts wait. The pause doubles whenever the process crashes soon after
/// their start.
package struct ProcessHistory: Hashable, Sendable {
    package enum Ending: Sendable {
        case stop, crash, powerCut
    }

    /// A run of this length with all parts ends a row of crashes.
    private static let stableTime = Duration.seconds(300)
    /// A run of this length makes earlier crashes old.
    private static let recentTime = Duration.seconds(86_400)
    private static let crashesBeforePause = 5
    private static let firstPause = Duration.seconds(600)
    private static let mostDoublings = 5
    /// So many recent crashes are a fault, for this time after the start.
    private static let crashesOfFault = 3
    private static let faultTime = Duration.seconds(900)

    /// Both count from the first start with this data directory.
    package private(set) var crashes = 0
    package private(set) var powerCuts = 0

    /// The kernel of the present run; `nil` after a stop.
    private var boot: String?
    private var recentCrashes = 0
    private var crashesInRow = 0
    private var doublings = 0
    /// `true` once the optional parts have started after a pause.
    private var isRetrying = false

    package init() {}

    /// Returns how the last run has ended.
    package mutating func start(boot present: String) -> Ending {
        let last = exchange(&boot, with: present)
        let wasRetrying = exchange(&isRetrying, with: false)
        guard let last else { return .stop }
        guard last == present else {
            powerCuts += 1
            return .powerCut
        }
        crashes += 1
        recentCrashes += 1
        crashesInRow += 1
        if wasRetrying { doublings = min(doublings + 1, Self.mostDoublings) }
        return .crash
    }

    package mutating func stop() {
        boot = nil
        recentCrashes = 0
        endRow()
    }

    /// Call it every few seconds. It changes the state at most three times in a run.
    package mutating func advance(to uptime: Duration) {
        if uptime >= Self.recentTime { recentCrashes = 0 }
        if uptime >= pause + Self.stableTime { return endRow() }
        if pause > .zero, uptime >= pause { isRetrying = true }
    }

    private mutating func endRow() {
        crashesInRow = 0
        doublings = 0
        isRetrying = false
    }

    /// The uptime at which the optional parts start.
    package var pause: Duration { crashesInRow < Self.crashesBeforePause ? .zero : Self.firstPause * (1 << doublings) }

    /// - Parameter topic: That of the message which was being read at the last crash.
    package func conditions(at uptime: Duration, topic: String?) -> [Condition] {
        guard recentCrashes > 0 else { return [] }
        var text = "the gateway has crashed " + (recentCrashes == 1 ? "once" : "\(recentCrashes) times")
        if let topic { text += ", last while it read a message of \(topic)" }
        if uptime < pause { text += "; new announcements, index, statistics and traces wait for \(pause.text)" }
        let isFault = recentCrashes >= Self.crashesOfFault && uptime < max(Self.faultTime, pause)
        return [Condition(isFault ? .gatewayCrashing : .gatewayCrashed, "", text)]
    }

    // MARK: Encoding

    package func write(to json: inout JSONWriter) {
        json.member("crashes", crashes)
        json.member("power_cuts", powerCuts)
        json.member("boot", boot)
        json.member("recent_crashes", recentCrashes)
        json.member("crashes_in_row", crashesInRow)
        json.member("doublings", doublings)
        json.member("retrying", isRetrying)
    }

    /// A member that is missing or damaged counts as 0.
    package init(_ json: JSONValue) {
        func count(_ name: String, most: Int = 1 << 30) -> Int {
            min(max(Int(clamping: json[name]?.integer ?? 0), 0), most)
        }
        crashes = count("crashes")
        powerCuts = count("power_cuts")
        boot = json["boot"]?.string
        recentCrashes = count("recent_crashes")
        crashesInRow = count("crashes_in_row")
        doublings = count("doublings", most: Self.mostDoublings)
        isRetrying = json["retrying"] == .flag(true)
    }
}
