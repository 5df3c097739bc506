import RingLog
import GatewayCore
import Logging
import Devices
import Environment
import GatewayLog
import Model
import LogFormat
import Posix
import SavedFiles
import Supervision

/// Looks at what nothing announces: the clock, the time zone, free memory, and the presence of files. It also writes
/// suppressed log lines, and saves the values of quiet series. It never waits for the disk.
struct Housekeeping: Sendable {
    /// Supervisors wake at the same moments.
    private static let interval = Duration.seconds(5)
    /// Uploads and schedules wait for the time.
    private static let intervalWithoutTime = Duration.seconds(1)
    private static let pollInterval = Duration.seconds(60)

    let context: GatewayContext
    let clock: SystemClock
    let quietSeries: QuietSeries
    let signsOfLife: SignsOfLife
    let files: DataDirectory
    let zone = ZoneWatch()

    func run(_ child: ChildContext) async {
        var wasTrusted = clock.timestamp.isTrusted
        // Readings of an earlier process in this boot may still have no trusted time.
        if wasTrusted { await anchor() }
        files.checkBackup()
        var lastLook = clock.now
        let changes = Changes(clock: clock)
        while await changes.next(every: wasTrusted ? Self.interval : Self.intervalWithoutTime) {
            child.heartbeat()
            context.log.flush()
            let isTrusted = clock.refreshTrust()
            if isTrusted, !wasTrusted { await clockSynchronized() }
            wasTrusted = isTrusted
            zone.check(on: files.thread)
            // The memory that a start, a burst or a query has freed returns to the system.
            ProcessMemory.trimHeap()
            guard lastLook.duration(to: clock.now) >= Self.pollInterval else { continue }
            lastLook = clock.now
            quietSeries.save(from: await context.core.read { $0 })
            await signsOfLife.save(unlessStoredWithin: Self.pollInterval)
            files.checkPresence()
            files.checkBackup()
            await logOverdueRejections()
        }
    }

    /// Logs the number of rejected messages of devices that sent nothing since.
    private func logOverdueRejections() async {
        for (id, entry) in context.directory.all {
            guard let report = await entry.device.overdueReport(now: clock.now) else { continue }
            context.log.rejections(of: id, report)
        }
    }

    private func clockSynchronized() async {
        context.logger.notice("clock synchronized: \(clock.timestamp.wall.iso8601)")
        await anchor()
    }

    private func anchor() async {
        let timestamp = clock.timestamp
        // Each measurement differs a little, and a new anchor changes the times of stored readings and their index.
        let known = await context.core.read { $0.ring.clock.anchors }.first {
            $0.boot == timestamp.boot && abs($0.wallOffset.rawValue - timestamp.wallOffset.rawValue) < 1_000_000
        }
        await context.core.handle(
            .clockTrusted(known ?? ClockAnchor(boot: timestamp.boot, wallOffset: timestamp.wallOffset)))
    }
}
