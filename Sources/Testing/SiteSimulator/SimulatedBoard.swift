import Duties
import SiteVersions

/// One board of a simulated site: its card, its links, and the process that may run on it.
final class SimulatedBoard {
    /// The memory of a gateway, which a power cut loses.
    final class Process {
        var duties: DutyMachine
        var versions: VersionMachine
        /// The duties whose work it does.
        var working: Set<DutyID> = []
        var applied: SiteVersion.Key?
        /// When its versions last changed.
        var configuredAt = Duration.zero
        /// The peers that its membership has as alive, and since when each has been out of reach.
        var alive: [String] = []
        var unreachableSince: [String: Duration] = [:]

        init(duties: DutyMachine, versions: VersionMachine) {
            self.duties = duties
            self.versions = versions
        }
    }

    let index: Int
    let name: String
    var process: Process?
    /// The value of its monotonic clock at the beginning of the history.
    var clockOffset = Duration.zero
    /// Its events wait until then, as after SIGSTOP.
    var pausedUntil = Duration.zero
    /// The indexes of the boards that get none of its messages.
    var cutFrom: Set<Int> = []
    /// When its last message to each board arrives. A stream keeps the order.
    var lastArrival: [Int: Duration] = [:]
    var reachesDevices = true

    /// Those on its card.
    var versions: [SiteVersion] = []
    var trial = VersionTrial()

    init(index: Int) {
        self.index = index
        name = "g\(index)"
    }
}
