package import Environment
package import GatewayControl
import GatewayCore
package import GatewayLog
package import GatewayRuntime
import Logging
import TOMLConfiguration

/// The parts of a gateway that all parts of its site use.
package struct SiteSurroundings: Sendable {
    /// A worn card stalls for seconds now and then, and peers store the broker's messages meanwhile.
    private static let diskPatience = Duration.seconds(15)

    package let context: GatewayContext
    package let link: ControlLink
    package let duties: DutyService
    package let log: LimitedLog
    private let store: SiteStore
    private let threads: StorageThreads

    package init(
        _ context: GatewayContext, link: ControlLink, store: SiteStore, threads: StorageThreads, log: LimitedLog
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

    package var gateway: String { context.names.gateway }
    package var clock: any Environment.Clock { context.clock }

    /// `false` if the ring cannot be written, or its disk hangs.
    var hasDisk: Bool {
        get async {
            guard await !context.gateway.read({ $0.isMemoryOnly }) else { return false }
            return await context.gateway.commitAge ?? .zero < Self.diskPatience
        }
    }

    /// Runs `body` on a thread that may block on the disk.
    package func onDisk<Result: Sendable>(_ body: @escaping @Sendable (SiteStore) -> Result) async -> Result {
        await Task(executorPreference: threads.reader) { [store] in body(store) }.value
    }

    /// Saves a file of ``SiteStore``, and logs a failure. Returns `true` for success.
    @discardableResult
    package func save(_ bytes: [UInt8], as name: String) async -> Bool {
        await onDisk { [log] store in
            do { try store.write(bytes, to: name) } catch {
                log.line(
                    .warning, source: "site \(name)", "the site's \(name) cannot be saved for the next start: \(error)")
                return false
            }
            return true
        }
    }
}
