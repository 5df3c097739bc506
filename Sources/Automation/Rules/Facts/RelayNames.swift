import Duties

/// Lets overrides, runs and lockouts follow a relay through a renaming, and from its board into a site.
///
/// Each gateway records the ``RelayAddress`` of each name that it uses. An entry means the hardware that had its name
/// when the entry was made, and the ``FactIndex`` shows it under this gateway's name for that hardware. No entry is
/// rewritten, so gateways agree even while they have different site files, and two relays can exchange their names.
struct RelayNames: Sendable {
    typealias Record = FactIndex.Item<RelayRecord>

    /// The records of names and addresses, the oldest first.
    let records: [Record]
    private let gateway: String
    /// The names of the relays that have had several, or have been those of one board and of the site.
    private var changed: Set<String> = []

    init(_ facts: FactSet, gateway: String) {
        self.gateway = gateway
        records = facts.entries.compactMap { entry in
            guard case .record(let record) = entry.content, record.kind == .address else { return nil }
            return (entry, record)
        }
        var known: [String: RelayRecord] = [:]
        for (_, record) in records {
            guard let other = known.updateValue(record, forKey: record.detail),
                other.device != record.device || (other.board == nil) != (record.board == nil)
            else { continue }
            changed.formUnion([other.device, record.device])
        }
    }

    /// The entry with this gateway's name for its relay.
    func translated(_ entry: FactSet.Entry) -> FactSet.Entry {
        guard !changed.isEmpty else { return entry }
        var result = entry
        result.content = entry.content.renaming { device, board in
            guard changed.contains(device), var meant = record(of: device, board: board, for: entry)?.content else {
                return
            }
            if hasBecomeShared(meant) {
                meant.board = nil
                board = nil
            }
            let same = records.filter { $0.content.detail == meant.detail && $0.content.board == meant.board }
            device = (same.last { $0.entry.author == gateway } ?? same.last)?.content.device ?? device
        }
        return result
    }

    /// Returns `true` if the board of a relay has since recorded it as one that several gateways reach.
    private func hasBecomeShared(_ record: RelayRecord) -> Bool {
        let newest = records.last { $0.entry.author == record.board && $0.content.detail == record.detail }
        return newest.map { $0.content.board == nil } ?? false
    }

    /// The record of the hardware that an entry means by a name.
    func record(of device: String, board: String?, for entry: FactSet.Entry) -> Record? {
        let named = records.filter { $0.content.device == device }
        let own = named.filter { $0.entry.author == board ?? entry.author }
        let candidates = own.isEmpty ? named : own
        // An entry of an earlier version is older than all records.
        return candidates.last { $0.entry.id < entry.id } ?? candidates.first
    }

    /// Records the relays of this gateway, and removes the records that nothing needs any more.
    static func update(_ step: inout Step) {
        let names = step.index.names
        let own = names.records.filter { $0.entry.author == step.name }
        var needed: Set<FactSet.EntryID> = []
        for relay in step.rules.relays {
            guard let address = relay.address, step.rules.relays.count(where: { $0.address == address }) == 1 else {
                continue
            }
            let record = RelayRecord(
                kind: .address, device: relay.device, board: step.board(of: relay), detail: address.text)
            let last = own.last { $0.content.device == record.device || $0.content.detail == record.detail }
            if let last, last.content == record { needed.insert(last.entry.id) } else { step.add(.record(record)) }
        }
        // Until then, peers and their entries may be unknown.
        if step.isInformed {
            for entry in step.facts.set.entries {
                _ = entry.content.renaming { device, board in
                    if let record = names.record(of: device, board: board, for: entry) {
                        needed.insert(record.entry.id)
                    }
                }
            }
            let peers = step.duties.knownPeers.filter { $0 != step.name }
            step.remove(names.records.map(\.entry).filter { !needed.contains($0.id) && !peers.contains($0.author) })
        }
        step.facts.rebuildIndex()
    }
}

extension FactSet.Content {
    /// - Parameter rename: Gets each relay that it names, and the board if it names one too. It may change both.
    fileprivate func renaming(_ rename: (inout String, inout String?) -> Void) -> Self {
        func name(_ device: String, _ board: String?) -> String {
            var device = device
            var board = board
            rename(&device, &board)
            return device
        }
        func renamed(_ demand: Demand) -> Demand {
            var demand = demand
            rename(&demand.device, &demand.board)
            return demand
        }
        switch self {
        case .release(let demand): return .release(renamed(demand))
        case .override(let demand, let length): return .override(renamed(demand), length: length)
        case .switched(let demand, let isRelease): return .switched(renamed(demand), isRelease: isRelease)
        case .alarm(var alarm):
            if let device = alarm.clearCommand.first { alarm.clearCommand[0] = name(device, alarm.demand?.board) }
            alarm.demand = alarm.demand.map(renamed)
            return .alarm(alarm)
        case .phase(var phase):
            rename(&phase.device, &phase.board)
            return .phase(phase)
        case .relay(var state):
            state.device = name(state.device, nil)
            return .relay(state)
        case .record(var record) where record.kind != .address:
            rename(&record.device, &record.board)
            return .record(record)
        case .record, .mark, .silence, .event, .notification, .sent, .budgetUse, .unconfirmed, .fault, .notifiedFault,
            .confirmed:
            return self
        }
    }
}
