import Environment
import LogFormat
import Model
import RingLog
import Uploads

// At the start, accounts and upload progress may come from different blocks. Readings that were completed in between
// are read again and counted. If they cannot be read any more, they have no stream. All sums are checked against the
// counts of the sink and of the first equation.
//
// | stored records | account |
// |---|---|
// | the sums are equal to the counts of the sink | unchanged |
// | the progress is ahead of the account | the readings in between are read and added |
// | … and they are too many to read, or evicted since | unchanged; these readings have no stream |
// | … and it is not known which of them were refused | as many readings of each stream have none |
// | the progress is behind the account, or the sums exceed the counts of the sink | begins anew; all completed readings have no stream |
// | a sink has more readings than the first equation | the additional ones are stored readings of an unknown stream |
// | a sink has fewer readings, as it is new and logs were forgotten | the missing ones were gone before: counted as evicted |
extension GatewayCore {
    /// Readings that a start reads again at most, for each sink: some tenths of a second on a small board.
    private static let maxReread = 200_000
    /// The reason of eviction for readings that the first equation counts and that no log has for a sink.
    package static let missedReason = "before-sink"

    /// The account of one sink while it is restored.
    private struct Draft {
        var rows: [DeviceID: AccountRecord] = [:]
        var moments = [AccountMoment()]
        var changed: Set<DeviceID> = []
        var sum = UploadCounts()

        mutating func add(_ count: UInt64, _ result: UploadResult, to device: DeviceID) {
            guard count > 0 else { return }
            rows[device, default: AccountRecord(number: 0, counts: UploadCounts())].counts.add(count, result)
            changed.insert(device)
            sum.add(count, result)
        }

        /// The readings that the record of `device` includes.
        func base(of device: DeviceID) -> Frontier {
            let number = rows[device]?.number ?? 0
            return (moments.last { $0.number <= number } ?? moments[0]).frontier
        }
    }

    mutating func reconcileAccounts(disk: any Disk, now: MonotonicInstant) {
        agreeOnStored()
        forgetForeignAccounts()
        let age = ring.logs.map(\.log)
        for index in sinks.indices {
            let own = sinks[index].machine.counts
            var draft = storedAccount(index)
            var reread = 0
            if isAhead(draft, index, age) {
                draft = begunAnew(index, draft)
            } else if !isSame(draft.sum, own) {
                reread = readBetween(&draft, index, age, own, disk: disk)
            }
            let fits =
                own.results.allSatisfy { draft.sum[$0] <= own[$0] } && draft.sum.completed <= own.completed
                && openRows(draft.rows.mapValues(\.counts)) != nil
            if !fits { draft = begunAnew(index, draft) }
            sinks[index].account.checkpoint = AccountCheckpoint(
                changed: draft.changed, settled: reread, takenAt: now, moments: draft.moments)
            sinks[index].account.open(draft.rows.mapValues(\.counts), total: own)
        }
        tallies.isAttributionDue = true
    }

    /// Opens the account of a sink in which all completed readings have no stream.
    mutating func beginAccountAnew(_ index: Int, now: MonotonicInstant) {
        let draft = begunAnew(index, storedAccount(index))
        sinks[index].account.checkpoint = AccountCheckpoint(takenAt: now, moments: draft.moments)
        sinks[index].account.open([:], total: sinks[index].machine.counts)
        tallies.isAttributionDue = true
    }

    /// Makes both equations count the same readings: all that any log ever held.
    private mutating func agreeOnStored() {
        let counted = ledger.total.stored
        let most = max(sinks.map { $0.machine.counts.stored }.max() ?? 0, counted)
        if !sinks.isEmpty, most > counted { ledger.recover(Int(most - counted), from: Ledger.unattributed) }
        for index in sinks.indices {
            let stored = sinks[index].machine.counts.stored
            if stored < most { sinks[index].machine.addMissed(most - stored, reason: Self.missedReason) }
        }
    }

    /// Removes the records of sinks that are no longer configured. If such a sink is configured again, its account
    /// begins anew.
    private mutating func forgetForeignAccounts() {
        let names = sinks.map(\.name)
        for (key, _) in ring.states {
            switch key.kind {
            case StateKind.checkpoint where !names.contains(key.name): putState(key, [])
            case StateKind.account where !(AccountName(key.name).map { names.contains($0.sink) } ?? false):
                putState(key, [])
            default: break
            }
        }
    }

    private func storedAccount(_ index: Int) -> Draft {
        var draft = Draft()
        let name = sinks[index].name
        guard let record = ring.state(StateKey(StateKind.checkpoint, name)), let moments = MomentsRecord(record) else {
            return draft
        }
        draft.moments = moments.moments
        let newest = moments.moments.last?.number ?? 0
        for (key, value) in ring.states where key.kind == StateKind.account {
            guard let known = AccountName(key.name), known.sink == name, let row = AccountRecord(value),
                row.number <= newest
            else { continue }
            draft.rows[known.device] = row
            draft.sum.add(row.counts)
        }
        return draft
    }

    /// `true` if the account includes readings that are pending according to the progress.
    private func isAhead(_ draft: Draft, _ index: Int, _ age: [LogID]) -> Bool {
        guard let newest = draft.moments.last?.frontier else { return false }
        return ring.logs.contains { log in
            let counted = newest.settled(of: log.log, among: age).map { $0.clamped(to: 0..<log.end.rawValue) }
            return !minus(counted.filter { !$0.isEmpty }, completedOffsets(index, log.log)).isEmpty
        }
    }

    func isSame(_ one: UploadCounts, _ other: UploadCounts) -> Bool {
        one.completed == other.completed && other.results.allSatisfy { one[$0] == other[$0] }
    }

    private mutating func begunAnew(_ index: Int, _ old: Draft) -> Draft {
        var draft = Draft()
        draft.moments = [
            AccountMoment(number: (old.moments.last?.number ?? 0) + 1, frontier: frontier(of: index))
        ]
        for (key, _) in ring.states where key.kind == StateKind.account {
            if AccountName(key.name)?.sink == sinks[index].name { putState(key, []) }
        }
        putMoments(index, draft.moments)
        return draft
    }

    /// Counts readings that were completed after the account's records. Returns how many were read.
    private func readBetween(
        _ draft: inout Draft, _ index: Int, _ age: [LogID], _ own: UploadCounts, disk: any Disk
    ) -> Int {
        let between = ring.logs.map { log in
            (
                log.log,
                minus(completedOffsets(index, log.log), draft.moments[0].frontier.settled(of: log.log, among: age))
            )
        }
        let count = between.reduce(0) { $0 + $1.1.reduce(0) { $0 + $1.count } }
        guard count <= Self.maxReread else { return 0 }
        var nameless: [DeviceID: UInt64] = [:]
        var unnamed: UInt64 = 0
        for (log, ranges) in between where !ranges.isEmpty {
            let refused = sinks[index].machine.refusedOffsets(log)
            let all = sinks[index].machine.counts(log).refused
            unnamed += all - min(UInt64(refused.count), all)
            let completed = sinks[index].machine.completedRanges(log)
            ring.read(log, in: ranges, disk: disk) { stored in
                let device = stored.reading.series.device
                let offset = stored.offset
                let counted = draft.base(of: device).settled(of: log, among: age)
                if counted.contains(where: { $0.contains(offset.rawValue) }) { return }
                let named = refused.contains(offset) ? UploadResult.refused : nil
                guard let result = completed.first(where: { $0.range.contains(offset) })?.result ?? named else {
                    return nameless[device, default: 0] += 1
                }
                if draft.sum[result] < own[result] { draft.add(1, result, to: device) }
            }
        }
        // Below the watermark, only the last refused readings are known one by one. The others may all be of any single
        // device, so as many readings of each device have no stream.
        unnamed = min(unnamed, own[.refused] - min(draft.sum[.refused], own[.refused]))
        for device in nameless.keys.sorted() {
            let rest = own[.uploaded] - min(draft.sum[.uploaded], own[.uploaded])
            let uploaded = nameless[device].map { $0 - min($0, unnamed) } ?? 0
            draft.add(min(uploaded, rest), .uploaded, to: device)
        }
        return count
    }

    /// The parts of `ranges` that are in none of `others`. Both must be ascending and disjoint.
    private func minus(_ ranges: [Range<UInt64>], _ others: [Range<UInt64>]) -> [Range<UInt64>] {
        var left: [Range<UInt64>] = []
        for range in ranges {
            var cursor = range.lowerBound
            for other in others where other.upperBound > cursor && other.lowerBound < range.upperBound {
                if cursor < other.lowerBound { left.append(cursor..<other.lowerBound) }
                cursor = max(cursor, other.upperBound)
            }
            if cursor < range.upperBound { left.append(cursor..<range.upperBound) }
        }
        return left
    }
}

extension RingLog {
    /// Reads `ranges` in order, and skips unreadable readings. Blocks.
    fileprivate func read(_ log: LogID, in ranges: [Range<UInt64>], disk: any Disk, _ body: (StoredReading) -> Void) {
        for range in ranges {
            var from = Offset(range.lowerBound)
            while from.rawValue < range.upperBound {
                let plan = readPlan(log: log, range: from..<Offset(range.upperBound), limit: GatewayCore.readAtOnce)
                let result = plan.perform(on: disk)
                for stored in result.readings { body(stored) }
                guard result.next > from else { break }
                from = result.next
            }
        }
    }
}
