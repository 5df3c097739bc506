import Devices
import GatewayLog
import GatewaySetup
import HTTPAPI
import HTTPClient
import Logging
import Model
import Posix
import SavedFiles
import Supervision
import SupervisionCore
import Synchronization
import TOMLConfiguration

/// One gateway. It makes the features, gives each what it needs, and puts them under supervision.
package final class Gateway: Sendable {
    let context: GatewayContext
    let history: HistoryStore
    let values: LatestValues
    let devices: DeviceService
    let deviceWatch: DeviceWatch
    let brokers: BrokerService
    let uploads: UploadService
    let cluster: ClusterService?
    let commandHub: CommandHub
    let site: SiteService
    let rules: RuleService
    let catalogue: CatalogueTask
    let adjustments: AdjustmentTask
    let status: StatusSource
    let housekeeping: Housekeeping
    let crashes: CrashRecord
    let files: DataDirectory
    /// The file `covey.db`.
    let store: SavedStore

    let supervisor: Supervisor
    let manager = ServiceManager()
    let threshold: LogThreshold
    /// Admits one change of the running parts at a time.
    let reloadLock: AsyncLock
    /// The configuration that the files ask for, without the brokers of other boards.
    let wanted: Mutex<GatewayConfiguration>
    /// See ``APIConfiguration/fileDigests``.
    let apiFilesAtStart: [UInt64?]
    private let tails: TailHub
    private let lock: InstanceLock

    init(
        _ assembly: Assembly, drivers: [DeviceID: any Driver], patience: DriverTimeouts, threshold: LogThreshold,
        lock: InstanceLock
    ) async throws {
        self.threshold = threshold
        self.lock = lock
        crashes = assembly.crashes
        files = assembly.files
        store = assembly.storage.store
        supervisor = assembly.supervisor
        reloadLock = assembly.reloadLock
        tails = assembly.tails
        apiFilesAtStart = assembly.configuration.api.fileDigests

        let (context, directives) = await assembly.makeContext()
        self.context = context
        history = assembly.makeHistory(context)
        values = LatestValues(history: history, quietSeries: QuietSeries(store: store))
        brokers = try await assembly.makeBrokers(context)
        commandHub = assembly.makeCommandHub(context)
        site = assembly.makeSite(context, brokers.links)
        devices = assembly.makeDevices(context, commandHub, site.duties, drivers: drivers, patience: patience)
        uploads = assembly.makeUploads(history, site)
        await context.core.begin(directives)
        cluster = assembly.makeCluster(context, brokers, commandHub, site)
        rules = RuleService(
            inbox: assembly.ruleInbox, site: site, links: brokers.links, commandHub: commandHub, history: history,
            isInCrashLoop: assembly.crashes.history.pause > .zero)
        catalogue = CatalogueTask(
            context: context, links: brokers.links, meters: devices.meters, store: store)
        adjustments = AdjustmentTask(live: context.live, bucket: context.buckets.adjustments, site: site, store: store)
        deviceWatch = DeviceWatch(
            context: context, senders: devices.roster.senders, valueEnds: assembly.valueEnds, store: store)
        housekeeping = Housekeeping(
            context: context, clock: assembly.clock, quietSeries: values.quietSeries, signsOfLife: devices.signsOfLife,
            files: files)
        status = StatusSource(
            history: history, supervisor: supervisor, devices: devices, brokers: brokers, sinks: uploads.sinks,
            cluster: cluster, commandHub: commandHub, site: site, rules: rules,
            web: WebListener(
                address: assembly.configuration.api.webListen, credentials: context.buckets.webCredentials,
                setupLink: SetupLink(clock: context.clock), page: context.pageAddress),
            crashes: crashes, files: files,
            instruments: assembly.instruments, card: CardMeter(folder: assembly.configuration.gateway.dataDirectory),
            findings: assembly.storage.findings)
        wanted = Mutex(assembly.configuration)
    }

    private var limits: LimitRoutes { LimitRoutes(context: context, control: commandHub, task: adjustments) }

    func makeBackend() -> GatewayBackend {
        let limits = limits
        return GatewayBackend(
            source: status, values: values,
            catalogue: CatalogueRoutes(history: history, task: catalogue),
            limits: limits, uploadService: uploads,
            web: WebRoutes(context: context, listener: status.web, settings: context.buckets.pageSettings),
            setup: SetupRoutes(site: site, rules: rules, link: status.web.setupLink), tails: tails,
            feed: EventFeed { [status, updates = LiveUpdates()] in await updates.next(from: status, limits) },
            reload: reload)
    }

    /// Runs until the task is cancelled, then commits the remaining readings and returns. Throws if the supervisor
    /// gives up.
    package func run() async throws {
        await values.restore()
        await context.core.recall(ends: SavedValueEnds(store: store).all)
        // Runs that end within a minute would never save them.
        values.quietSeries.save(from: await context.core.read { $0 })
        await devices.signsOfLife.restore()
        await devices.meters.restore()
        catalogue.restore()
        adjustments.restore()
        // Two limits that arrive together must not each replace the other's adjustment.
        let turn = AsyncLock()
        commandHub.adjustmentHandler.withLock { handler in
            handler = { [weak self] order in
                await turn.enter()
                defer { turn.leave() }
                return await self?.limits.adjust(order)
            }
        }
        await rules.restore()
        await brokers.links.twins.connect(rules.runner)
        // Counters of losses are stored. This look tells those of earlier processes from new ones.
        _ = await status.snapshot()
        for spec in children() { try await supervisor.add(spec) }
        do {
            try await supervisor.run()
        } catch {
            // A supervisor that gives up counts as a crash.
            await close()
            throw error
        }
        crashes.stop()
        await close()
    }

    /// Writes the remaining readings and releases all resources. The sources have been stopped before.
    private func close() async {
        manager.stopping()
        tails.close()
        await devices.meters.save()
        let isClean = await context.clock.wait(atMost: .seconds(3)) { await self.context.core.stop() }
        if !isClean {
            context.logger.error(
                "the last readings were not written in time; brokers send unacknowledged messages again")
        }
        await context.clock.wait(atMost: .seconds(3)) {
            await self.files.close()
            await self.history.hours.file.close()
        }
        await context.transport.shutdown()
        history.threads.retire()
        context.logger.notice("stopped")
    }
}
