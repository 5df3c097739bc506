import Duties
import Model

/// What the gateways of a cluster have in common of alarms, notifications and relays: a set that every gateway may
/// change, also in a partition.
///
/// It is an observed-remove set without tombstones (Bieniusa et al., 2012). A removal only affects entries that its
/// author has seen. So an alarm that the other part of a partition has raised is still there after the merge, and gets
/// its `cleared`.
package struct FactSet: Hashable, Sendable {
    /// Identifies an entry. Entries are in the order of their causes, as `clock` is a Lamport clock.
    package struct EntryID: Hashable, Comparable, Sendable, CustomStringConvertible {
        let clock: UInt64
        /// The run of the gateway that has added it.
        let origin: UInt64

        package static func < (left: EntryID, right: EntryID) -> Bool {
            (left.clock, left.origin) < (right.clock, right.origin)
        }

        package var description: String { String(origin, radix: 36) + "-" + String(clock, radix: 36) }
    }

    indirect enum Content: Hashable, Sendable {
        case alarm(ActiveAlarm)
        case mark(AlarmMark)
        case silence(pattern: String, length: Duration)
        case event(AlarmEvent)
        /// A notification that no gateway has delivered yet.
        case notification(SiteNotification)
        /// The last notification that a gateway has begun to deliver about one fault, or one alarm of a site. After a
        /// partition there may be several.
        case sent(SiteNotification)
        /// One delivered message, which counts for the budget of the notifier.
        case budgetUse(notifier: DutyID)
        case unconfirmed(UnconfirmedMessage)
        /// A fault that the author has at present.
        case fault(Fault)
        /// A fault whose beginning the notifier has got or will get, and whose end it has not.
        case notifiedFault(Fault, notifier: DutyID)
        /// A state that a relay must reach once: after an alarm, an override or a control has ended.
        case release(Demand)
        case override(Demand, length: Duration)
        /// The relay has confirmed the demand of that entry.
        case confirmed(EntryID)
        /// The state that a gateway has last sent to a shared relay. After a partition there may be several.
        case switched(Demand, isRelease: Bool)
        case phase(ControlPhase)
        case relay(RelayState)
        case record(RelayRecord)
    }

    struct Entry: Hashable, Sendable {
        let id: EntryID
        /// The gateway that has added it.
        let author: String
        /// The time at which the entry was added, by the clock of its author.
        let time: UnixTime
        let isTimeTrusted: Bool
        var content: Content
    }

    /// Runs without entries that are remembered. A gateway that was away for more of them may repeat a notification.
    private static let originLimit = 64
    private static let entryLimit = 8 * AlarmRule.alarmLimit

    /// The present entries, in ascending order of their ids.
    private(set) var entries: [Entry] = []
    /// The last entry of each origin that this replica has seen, ascending.
    private var seen: [EntryID] = []

    func nextID(origin: UInt64) -> EntryID { EntryID(clock: (seen.last?.clock ?? 0) + 1, origin: origin) }

    /// The entry must have the id of ``nextID(origin:)``.
    mutating func add(_ entry: Entry) {
        entries.append(entry)
        seen.removeAll { $0.origin == entry.id.origin }
        seen.append(entry.id)
    }

    func entry(_ id: EntryID) -> Entry? { entries[places(of: id)].first }

    mutating func remove(_ id: EntryID) { entries.removeSubrange(places(of: id)) }

    private func places(of id: EntryID) -> Range<Int> {
        entries.partitioningIndex { $0.id >= id }..<entries.partitioningIndex { $0.id > id }
    }

    mutating func remove(where isGone: (Entry) -> Bool) { entries.removeAll(where: isGone) }

    mutating func merge(_ other: FactSet) {
        let ours = Set(entries.map(\.id))
        let theirs = Set(other.entries.map(\.id))
        entries.removeAll { !theirs.contains($0.id) && other.hasSeen($0.id) }
        entries += other.entries.filter { !ours.contains($0.id) && !hasSeen($0.id) }
        entries.sort { $0.id < $1.id }
        let all = (seen + other.seen).sorted(by: >)
        let inUse = Set(entries.map(\.id.origin))
        var listed: Set<UInt64> = []
        seen = all.filter {
            listed.insert($0.origin).inserted && (listed.count <= Self.originLimit || inUse.contains($0.origin))
        }
        seen.reverse()
    }

    private func hasSeen(_ id: EntryID) -> Bool { seen.contains { $0.origin == id.origin && $0.clock >= id.clock } }

    /// Appends the encoded fact set: a list of the seen ids, and one of the entries.
    func write(to bytes: inout [UInt8]) {
        bytes.append(list: seen) { $0.append(id: $1) }
        bytes.append(list: entries) { $1.write(to: &$0) }
    }
}

extension FactSet {
    init(from reader: inout ByteReader) throws {
        seen = try reader.list(limit: Self.entryLimit, "origins") { try $0.entryID() }.sorted()
        entries = try reader.list(limit: Self.entryLimit, "entries") { try Entry(from: &$0) }
    }
}
