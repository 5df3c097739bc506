import Catalogue
import Devices
import DiskSimulator
import Environment
import GatewaySetup
import Model
import Synchronization

/// What outlasts the process of a gateway.
struct Card {
    var ring = SimulatedDisk(size: 4 << 20)
    var isReadOnly: Bool = false
    var rules: [UInt8]?
    var ends: [ValueEnd] = []
    /// The id of the element of each device that was found.
    var devices: [DeviceID: String] = [:]
    var declarations = Declarations()
    var ownerships: [String: DeviceOwnership] = [:]
    let retainedValues = RetainedValues()
}

/// A machine with its card, its broker and perhaps a gateway.
final class Board {
    /// From its power to the start of its services.
    static let bootTime: Duration = .seconds(20)

    let index: Int
    let broker: Broker
    var card = Card()
    private(set) var gateway: Gateway?
    private(set) var hasPower: Bool = false
    /// `true` once it has failed for good.
    var isDestroyed: Bool = false
    private(set) var boot: BootID
    private(set) var bootedAt: Duration = .zero
    private unowned let site: Site

    init(_ index: Int, in site: Site) {
        self.index = index
        self.site = site
        broker = Broker(host: "10.0.0.\(index + 1)", isSetUpByCovey: true, timeline: site.timeline)
        boot = BootID(high: 0, low: 0)
    }

    var name: String { "board-\(index + 1)" }

    func powerOn(bootTime: Duration = bootTime) {
        guard !hasPower, !isDestroyed else { return }
        hasPower = true
        boot = BootID(high: site.timeline.random.next(), low: 0)
        bootedAt = site.timeline.now + bootTime - Self.bootTime
        site.timeline.schedule(after: bootTime) { [self, boot] in
            guard hasPower, boot == self.boot else { return }
            broker.start(boot: UInt32(boot.high >> 32), bootedAt: bootedAt)
            startGateway()
        }
    }

    func powerOff() {
        guard hasPower else { return }
        site.trace("\(name) loses its power")
        hasPower = false
        broker.losePower()
        killGateway()
        card.ring = card.ring.afterPowerCut { _ in false }
        if card.isReadOnly { card.ring.refuse(.readOnly) }
    }

    func startGateway() {
        guard gateway == nil, broker.isRunning else { return }
        site.trace("\(name) starts its gateway")
        gateway = Gateway(on: self, in: site)
        gateway?.start()
    }

    func killGateway() {
        gateway.take()?.end()
        card.ring.reopen()
    }

    /// Changes the card, if that is possible. Returns `false` otherwise.
    @discardableResult
    func save(_ change: (inout Card) -> Void) -> Bool {
        if !card.isReadOnly { change(&card) }
        return !card.isReadOnly
    }
}

/// Stands for the key-value store.
final class RetainedValues: RetainedMemory {
    private let values: Mutex<[Series: Reading]> = Mutex([:])

    func value(of series: Series) -> Reading? { values.withLock { $0[series] } }
    func setValue(_ reading: Reading?, of series: Series) { values.withLock { $0[series] = reading } }
}

/// Stands for the bucket that all boards share.
final class ProbeRecords: ProbeMemory {
    private let records: Mutex<[DeviceID: ProbeRecord]> = Mutex([:])

    subscript(device: DeviceID) -> ProbeRecord? { records.withLock { $0[device] } }

    func load() async {}

    func update<Result>(_ device: DeviceID, _ change: (inout ProbeRecord) -> Result) -> Result {
        records.withLock { change(&$0[device, default: ProbeRecord()]) }
    }
}
