import Supervision
import Environment
import KeyValue
import Model
import Posix
import SavedFiles
import TOMLConfiguration
import Uploads

/// Carries what uploads must remember through restarts, besides their progress: the bytes of the month, and an order to
/// resend.
struct UploadRecordTask: Sendable {
    private static let interval = Duration.seconds(5)
    /// The count is saved with each such part of the budget, so that a power cut loses little and the card is spared.
    private static let savesPerBudget: UInt64 = 200

    private let uploads: UploadService
    /// By upload: its use, and the bytes that were saved last.
    private var uses: [String: (use: MonthlyUse, saved: UInt64)] = [:]

    private var context: GatewayContext { uploads.context }

    init(uploads: UploadService) { self.uploads = uploads }

    mutating func run() async {
        for runner in uploads.sinks.all { ResendTask.resume(for: runner, uploads: uploads) }
        let changes = Changes(of: [context.live.changes], clock: context.clock)
        while await changes.next(every: mayBeStranded ? .seconds(1) : hasWork ? Self.interval : nil) {
            await uploads.surroundings.stranded.step(uploads)
            await uploads.sinks.history.update(context)
            // A resend ends at the present time, which may be before the stored readings after a boot.
            if context.clock.timestamp.isTrusted { beginDueResends() }
            for upload in context.configuration.uploads {
                if let budget = upload.monthlyBudget { count(upload.name, budget: budget) }
            }
        }
    }

    private var mayBeStranded: Bool {
        context.configuration.uploads.contains { StrandedUploads.concerns($0, in: context.configuration) }
    }

    private var hasWork: Bool {
        context.configuration.uploads.contains { $0.monthlyBudget != nil || uploads.sinks.history.needsResend($0) }
    }

    private func beginDueResends() {
        let history = uploads.sinks.history
        for runner in uploads.sinks.all where history.needsResend(runner.upload) {
            guard ResendTask.begin(since: UnixTime(0), to: runner, uploads: uploads) else { continue }
            history.resendBegan(to: runner.upload.name)
        }
    }

    private mutating func count(_ name: String, budget: ByteCount) {
        let key = "upload-month/" + name
        let activities = context.uploads
        let timestamp = context.clock.timestamp
        let meter = activities.meter(of: name, now: context.clock.now)
        if uses[name] == nil {
            let stored = MonthlyUse(saved: uploads.store.text(for: key, in: .identity))
            uses[name] = (activities.monthlyUse(of: name) ?? stored, stored.bytes)
        }
        guard var (use, saved) = uses[name] else { return }
        use.update(meter: meter.bytes, at: timestamp.isTrusted ? timestamp.wall : nil)
        if use.bytes < saved || use.bytes - saved > UInt64(budget.rawValue) / Self.savesPerBudget {
            uploads.store.apply([.put(.identity, key: key, value: Array(use.text.utf8))])
            saved = use.bytes
        }
        uses[name] = (use, saved)
        activities.report(use, of: name)
    }
}
