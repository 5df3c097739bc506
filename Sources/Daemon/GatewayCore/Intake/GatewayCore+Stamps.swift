import Environment
package import LogFormat
import Model
import RingLog

extension GatewayCore {
    /// The stamps of a broker that this ring has, and its records.
    package func savedStamps(of broker: String) -> StampUpdate {
        var saved = StampUpdate()
        saved.merged = ring.stamps(of: broker)
        saved.subscription = ring.state(StateKey(StateKind.subscription, broker))
        saved.losses = ring.state(StateKey(StateKind.brokerLosses, broker))
        saved.routes = Self.routeKeys(of: broker).compactMap { ring.state($0) }
        return saved
    }

    private static func routeKeys(of broker: String) -> [StateKey] {
        (0..<StampUpdate.routePageLimit).map { StateKey(StateKind.routes, "\($0)/\(broker)") }
    }

    /// An older version stores messages without their stamps. After it, their numbers must not count as missing.
    mutating func restoreSubscriptions() {
        let keys = ring.states.map(\.key).filter { $0.kind == StateKind.subscription }
        intake.hasSubscriptions = !keys.isEmpty
        guard ring.state(Self.stampedLog) != ring.logIDs.last.map(Self.record) else { return }
        for key in keys { putState(key, []) }
    }

    /// Forgets which messages the brokers owe this gateway, so that none counts as lost. Call it before they are read.
    package mutating func forgetBrokerSessions() {
        for key in ring.states.map(\.key) where [StateKind.subscription, StateKind.brokerLosses].contains(key.kind) {
            putState(key, [])
        }
    }

    mutating func putStampedLog() {
        guard intake.hasSubscriptions, let record = ring.currentLog.map(Self.record),
            ring.state(Self.stampedLog) != record
        else { return }
        putState(Self.stampedLog, record)
    }

    private static let stampedLog = StateKey(StateKind.stampedLog, "")

    static func record(_ log: LogID) -> [UInt8] {
        var record: [UInt8] = []
        record.append(fixed: log.rawValue)
        return record
    }

    mutating func save(_ update: StampUpdate, of broker: String, now: MonotonicInstant) {
        ring.merge(update.merged, of: broker)
        ring.forgetStamps(update.forgotten, of: broker)
        if let record = update.subscription {
            putState(StateKey(StateKind.subscription, broker), record)
            intake.hasSubscriptions = true
        }
        if let record = update.losses { putState(StateKey(StateKind.brokerLosses, broker), record) }
        if var pages = update.routes?[...] {
            for key in Self.routeKeys(of: broker) {
                let page = pages.popFirst()
                if page != ring.state(key) { putState(key, page ?? []) }
            }
        }
        if update.isUrgent { commits.schedule(by: now) }
        // The copies of the readings usually bring a block before that.
        if ring.hasUnplannedRecords { commits.scheduleState(now: now) }
    }
}
