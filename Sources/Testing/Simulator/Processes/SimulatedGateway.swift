import DiskSimulator
import Environment
import GatewayCore
import GatewaySetup
import KeySelection
import LogFormat
import Model
import RingLog
import TOMLConfiguration
import Uploads

/// An event for one process of a gateway. It is dropped if that process has ended.
enum ProcessEvent {
    // Large payloads are indirect, as the heap moves events more often than they happen.
    indirect case written(WritePlan)
    indirect case maintained(MaintenancePlan)
    indirect case tallied(TallyPlan)
    indirect case read(sink: Int, SendRequest, SendSource)
    indirect case sent(sink: Int, SendID, SendOutcome, BatchDevices?)
    /// The timer with this number.
    case tick(Int)
    case datagram([UInt8], from: PeerAddress)
    case frame([UInt8], from: PeerAddress)
    case unreachable(PeerAddress)
    indirect case worked(ReaderWork)
    indirect case storeKeys(KeyState, version: UInt64)
    case clockSynchronized
    /// The next turn of the link to a broker.
    case link(source: Int, turn: Int)
    case site(SiteEvent)
    indirect case rules(RuleProcess.Event)
}

/// Faults that damaged or replaced a disk. Checks that need a sound disk skip its gateway.
struct DiskHistory {
    /// Durable data may be damaged without an error: by bit rot, a misdirected write or a lying sync.
    var isRotten = false
    /// A power cut may have lost the end of a log that was reported as durable.
    var hasIgnoredSyncs: Bool = false
    /// The disk was replaced by an old image, a blank card or a clone.
    var wasRolledBack = false
    /// Readings were uploaded from memory without being on the disk.
    var wasMemoryOnly = false
    /// A reload has brought back a sink of an earlier run, whose completed readings then have no stream.
    var hasAccountBegunAnew = false
    /// The ring had no room for further small records.
    var wasRecordTableFull: Bool = false

    var isUnreliable: Bool { isRotten || wasRolledBack }
}

/// The memory of a running process. A class, as even the test of an optional core for `nil` would copy it.
final class SimulatedProcess {
    /// The sink of each send that is under way.
    var sends: [Int] = []
    var hasRenamedUpload = false
    /// Of the first sink.
    var refusals = RefusalMemory()
    /// Readings that the full ring has rejected while it may have had no room for their count.
    var refusedWithoutRoom: [DeviceID: UInt64] = [:]
    /// The segments of the disk at which a write or a sync has failed.
    var failedSegments: Set<Int> = []
    /// When a commit has last reached the disk.
    var syncedAt: Int64?
    var hasExchangedUploads = false
    var core: GatewayCore
    /// `nil` unless the gateways read a common broker.
    var site: SiteLink?
    /// `nil` unless the gateways run a plant.
    var rules: RuleProcess?
    /// Larger than the daemon's, as the small chunks of a history come back to each block far more often.
    var blocks = BlockCache(bytes: 8 * BlockCache.standardBytes)

    init(_ core: GatewayCore) {
        self.core = core
    }
}

/// One gateway of the site: its core, disk, clocks and sources.
final class SimulatedGateway {
    let index: Int
    var disk: SimulatedDisk
    /// `nil` while no process runs.
    var process: SimulatedProcess?
    /// Number of the process. It grows with every start and every end, so it is odd while a process runs.
    var run = 0
    var runStartedAt: Int64 = 0
    var clock: BoardClock
    var sources: [Source]
    var isStopping = false
    /// The steps of leaving the cluster for good; `nil` unless the gateway is about to leave.
    var leaving: LeavePlan?
    /// Readings for optional uploads that it reported when it stopped its uploads to leave.
    var notUploaded: [OptionalBacklog] = []
    /// `true` after the core has told its peers that it leaves.
    var isAnnounced = false
    /// `true` after the gateway has left for good, with its disk.
    var hasLeft = false
    /// `true` if it did not leave in order, but was destroyed.
    var isLost = false
    /// `true` while the gateway must not start.
    var isGone = false
    /// Events that wait while the process is stopped, as by SIGSTOP; `nil` if it is not.
    var parked: [ProcessEvent]?
    var history = DiskHistory()
    /// Result of the writes of the plan under way.
    var pendingResult: Result<Void, DiskError> = .success(())
    var tickNumber = 0
    /// `true` for each sink that the gateway can reach.
    var reaches: [Bool]
    /// Time until which writes and syncs fail.
    var refusesUntil: Int64 = 0
    /// Writes and syncs that can still fail in this process. A permanently failing disk is a fault of its own.
    var diskFaultsLeft = 0
    /// Time until which writes are slow.
    var slowUntil: Int64 = 0
    /// Time until which no write and no sync completes.
    var hangsUntil: Int64 = 0
    /// The configuration file and the configuration in use; `nil` unless files change in this history.
    var file: ConfigurationFile?
    var configuration: RunningConfiguration?
    var limited: [DeviceID: World.LimitedDevice] = [:]
    /// The cluster keys on its disk, and the ids of those that its link uses.
    var keys = World.firstKeys
    var installed: [UInt32] { didSet { link.install(installed) } }
    var link: KeySelector
    /// The key id of each stream that it has opened.
    var streamKeys: [PeerAddress: UInt32] = [:]
    /// An earlier copy of the disk, for ``FaultKind/oldImage``.
    var image: SimulatedDisk?

    /// The node id in the configuration, if any.
    var configuredNode: NodeID?

    /// An earlier state of the core, for ``PlantedBug/oldMemory``.
    var oldCore: GatewayCore?

    /// `nil` unless disk operations are recorded.
    var recording: Recording?

    // State of the checks
    /// The contents of the ring as recorded in ``ReferenceModel``, by log.
    var holdings: [LogID: OffsetRanges] = [:]
    /// The logs that the ring had written when the process started.
    var ownLogs: [LogID] = []
    /// When the disk has last lost readings of each log by an eviction.
    var evictedAt: [LogID: Int64] = [:]
    /// The number of readings that have ever arrived on the disk from peers.
    var arrivals: Int = 0
    var strings = StoredStrings()
    var troubles = Troubles()
    /// Oldest first.
    var openTickets: [OpenTicket] = []
    /// The gateway's view of each log at the last check, and its node id at that time.
    var logViews: [LogName: LogView] = [:]
    var logViewsNode: NodeID?
    /// Number of logs that it had forgotten at the last check.
    var forgotten = 0
    var lastIncarnation: Incarnation?
    var lastNode: NodeID?
    /// Readings found at the start on a disk that refused to sync. They are durable after the next sync.
    var unsynced: [Key] = []
    var watermarks: [[LogID: Offset]]
    /// Number of damaged readings that were restored from peers before the last full check.
    var restored = 0
    /// Readings that its ledger must count as stored, by device.
    var storedByDevice: [DeviceID: UInt64] = [:]
    /// Acknowledged readings that the full ring rejected, by device.
    var refusedByDevice: [DeviceID: UInt64] = [:]
    var nextFullCheck: Int64 = 0
    var currentLog: LogID?

    struct LogView {
        let end: Offset
        let isClosed: Bool
    }

    var bit: UInt16 { 1 << UInt16(index) }

    /// A copy of the core, for checks that run rarely.
    var core: GatewayCore? { process?.core }

    /// Calls `question` with the core in place; returns `nil` if no process runs. A computed property of
    /// `process?.core` would copy it.
    func withCore<Answer>(_ question: (inout GatewayCore) -> Answer) -> Answer? {
        guard let process else { return nil }
        return question(&process.core)
    }

    /// The uploads that the core has, if the history has reloads.
    var runningUploads: [UploadConfiguration] = []

    init(index: Int, disk: SimulatedDisk, sinks: Int) {
        self.index = index
        self.disk = disk
        clock = BoardClock(gateway: index)
        installed = World.firstKeys.keys.map(\.id)
        link = KeySelector(World.firstKeys.keys.map(\.id))
        reaches = Array(repeating: true, count: sinks)
        watermarks = Array(repeating: [:], count: sinks)
        sources = [
            Source(name: "g\(index)-first", broker: ModelBroker()),
            Source(name: "g\(index)-second", broker: ModelBroker()),
            Source(name: "g\(index)-wire"), Source(name: "g\(index)-pulse"),
        ]
    }
}
