import Environment
import LogFormat
import Model
import RingLog
import Uploads

/// The changes of a sink's account since its records were stored.
struct AccountCheckpoint {
    /// Streams with counts that are in no record.
    var changed: Set<DeviceID> = []
    /// Readings that were completed since the last checkpoint.
    var settled = 0
    var takenAt: MonotonicInstant?
    /// The last checkpoint that was completely stored, and later ones.
    var moments = [AccountMoment()]
    /// The version of the last record of a checkpoint that is not durable yet.
    var underWay: UInt64?
}

extension GatewayCore {
    /// Adds the accounts that are due to the next block. They are stored seldom, as a start can count the missing
    /// readings again, and never cause a block. The upload progress must have been put before.
    mutating func putAccounts(now: MonotonicInstant) {
        for index in sinks.indices {
            let checkpoint = sinks[index].account.checkpoint
            if let version = checkpoint.underWay {
                if version <= commits.durableVersion { completeCheckpoint(index) }
            } else if isDue(checkpoint, streams: sinks[index].account.streams.count, now: now) {
                beginCheckpoint(index, now: now)
            }
        }
    }

    private func isDue(_ checkpoint: AccountCheckpoint, streams: Int, now: MonotonicInstant) -> Bool {
        guard !checkpoint.changed.isEmpty else { return false }
        // Many streams thus cost no more bytes per reading than few.
        let most = max(settings.accountReadings, 16 * streams)
        guard let takenAt = checkpoint.takenAt else { return true }
        return isStopping || checkpoint.settled >= most || takenAt.duration(to: now) >= settings.accountWindow
    }

    private mutating func beginCheckpoint(_ index: Int, now: MonotonicInstant) {
        let account = sinks[index].account
        sinks[index].account.checkpoint.takenAt = now
        let number = (account.checkpoint.moments.last?.number ?? 0) + 1
        let moment = AccountMoment(number: number, frontier: frontier(of: index))
        let moments = account.checkpoint.moments.suffix(MomentsRecord.most - 1) + [moment]
        // The ring refuses the record if many logs are open at once. The next turn tries again.
        guard putMoments(index, Array(moments)) else { return }
        sinks[index].account.checkpoint.settled = 0
        for device in account.checkpoint.changed.sorted() {
            let record = AccountRecord(number: number, counts: account.streams[device] ?? .init())
            let name = AccountName(sink: sinks[index].name, device: device).text
            // This checkpoint stays incomplete. The next one counts from the last complete one.
            guard let version = putState(StateKey(StateKind.account, name), record.bytes) else {
                sinks[index].account.checkpoint.underWay = nil
                return
            }
            sinks[index].account.checkpoint.underWay = version
        }
        sinks[index].account.checkpoint.changed = []
    }

    private mutating func completeCheckpoint(_ index: Int) {
        sinks[index].account.checkpoint.underWay = nil
        putMoments(index, Array(sinks[index].account.checkpoint.moments.suffix(1)))
    }

    @discardableResult
    mutating func putMoments(_ index: Int, _ moments: [AccountMoment]) -> Bool {
        let key = StateKey(StateKind.checkpoint, sinks[index].name)
        guard putState(key, MomentsRecord(moments).bytes) != nil else { return false }
        sinks[index].account.checkpoint.moments = moments
        return true
    }

    /// The readings that are completed at a sink now.
    func frontier(of index: Int) -> Frontier {
        var frontier = Frontier()
        var listed: [Frontier.Log] = []
        for log in ring.logs {
            let settled = completedOffsets(index, log.log)
            if settled.isEmpty {
                listed.append(Frontier.Log(log: log.log, settled: []))
                continue
            }
            frontier.newest = log.log
            frontier.logs += listed
            listed = []
            let isWhole = log.log != ring.currentLog && settled == [0..<max(log.end.rawValue, settled[0].upperBound)]
            if !isWhole { frontier.logs.append(Frontier.Log(log: log.log, settled: settled)) }
        }
        return frontier
    }

    /// Ascending. Adjacent ranges are joined.
    func completedOffsets(_ index: Int, _ log: LogID) -> [Range<UInt64>] {
        var ranges: [Range<UInt64>] = []
        for (range, _) in sinks[index].machine.completedRanges(log) {
            let lower = range.lowerBound.rawValue
            let upper = range.upperBound.rawValue
            if let last = ranges.last, last.upperBound == lower {
                ranges[ranges.count - 1] = last.lowerBound..<upper
            } else {
                ranges.append(lower..<upper)
            }
        }
        return ranges
    }
}
