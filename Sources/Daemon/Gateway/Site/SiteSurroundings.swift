import Environment
import GatewayCore
import GatewayLog
import GatewaySetup
import SavedFiles
import Supervision
import TOMLConfiguration

/// The parts of a gateway that all parts of its site use.
struct SiteSurroundings: Sendable {
    /// A worn card stalls for seconds now and then, and peers store the broker's messages meanwhile.
    private static let diskPatience = Duration.seconds(15)

    let context: GatewayContext
    let link: PeerChannels
    let duties: DutyService
    let log: LimitedLog
    let store: SiteStore
    /// Sent when a site file is stored or applied.
    let fileChanges = ChangeSignal()
    private let threads: StorageThreads

    init(
        _ context: GatewayContext, link: PeerChannels, store: SiteStore, threads: StorageThreads, log: LimitedLog
    ) {
        self.context = context
        self.link = link
        self.store = store
        self.threads = threads
        self.log = log
        duties = DutyService(
            gateway: context.names.gateway, isAlone: context.configuration.cluster == nil, link: link,
            clock: context.clock,
            log: log)
    }

    var gateway: String { context.names.gateway }
    var clock: any Environment.Clock { context.clock }

    /// For a task that depends on the configuration and the site files.
    func configurationChanges() -> Changes { Changes(of: [context.live.changes, fileChanges], clock: clock) }

    /// `false` if the ring or another file cannot be written, or the disk hangs.
    var hasDisk: Bool {
        get async {
            guard store.files.failure == nil, await !context.core.read({ $0.isMemoryOnly }) else { return false }
            return await context.core.commitAge ?? .zero < Self.diskPatience
        }
    }

    /// Runs `body` on a thread that may block on the disk.
    func onDisk<Result: Sendable>(_ body: @escaping @Sendable (SiteStore) -> Result) async -> Result {
        await Task(executorPreference: threads.reader) { [store] in body(store) }.value
    }
}
