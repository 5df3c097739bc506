import Model
import Settings
import Supervision
import Synchronization

/// Notices a change of the board's time zone.
final class ZoneWatch: Sendable {
    let changes = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
    /// `nil` while a check has it.
    private let known = Mutex<TimeZoneRules?>(ZoneFiles.local)

    /// Reads the zone in the background, unless the last check still waits for the disk.
    func check(on thread: (any TaskExecutor)?) {
        guard let before = known.withLock({ $0.take() }) else { return }
        Task(executorPreference: thread) { [self] in
            let zone = ZoneFiles.local
            known.withLock { $0 = zone }
            if zone != before { changes.offer(()) }
        }
    }
}
