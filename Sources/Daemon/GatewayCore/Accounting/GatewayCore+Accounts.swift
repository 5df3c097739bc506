import Environment
import Model
import RingLog
import Uploads

// Attributes readings that came to an end at a sink to their streams. Uploads are attributed by their sends, evicted
// readings by a read of the ring, and the rest by subtraction.
extension GatewayCore {
    mutating func recordUpload(_ sink: Int, _ completed: CompletedRange) {
        guard sinks[sink].account.isOpen else { return }
        tallies.isAttributionDue = true
        tallies.request(sinks[sink].account.record(completed), of: completed, at: sink)
    }

    /// A sink has answered a send. The devices of its readings are kept until the upload machine has completed the
    /// chunk.
    mutating func sent(
        _ sink: Int, _ id: SendID, _ outcome: SendOutcome, _ devices: BatchDevices?, now: MonotonicInstant
    ) {
        if let devices, !ring.isCopy(devices.log) { sinks[sink].account.addSend(devices) }
        let first = devices.map {
            RefusalSubject(series: $0.first.series, time: ring.time(of: $0.first.timestamp).time)
        }
        stepUpload(sink, .sendFinished(id, outcome, first: first), now: now)
        // Only now, as the receipt may change how many chunks may be under way, and the completed one is none of them.
        if let devices { report(outcome, of: devices, at: sink, now: now) }
        let machine = sinks[sink].machine
        sinks[sink].account.forget { !machine.isUnderWay($0, $1) }
    }

    private mutating func report(_ outcome: SendOutcome, of send: BatchDevices, at sink: Int, now: MonotonicInstant) {
        switch outcome {
        case .accepted, .omitted: reportReceipt(sink, send.log, send.range, digest: send.digest, now: now)
        case .refused, .tooLarge:
            if send.range.length == 1 { reportRefusal(sink, send.log, send.range.lowerBound, now: now) }
        case .partial(let verdict):
            let pending = sinks[sink].machine.pending(send.log, in: send.range)
            for range in verdict.rest(of: send.range) where verdict.isFinal || !pending.contains(where: range.overlaps)
            {
                reportReceipt(sink, send.log, range, digest: nil, now: now)
            }
            for entry in verdict.refused where !verdict.isFinal {
                reportRefusal(sink, send.log, entry.offset, now: now)
            }
        case .unavailable, .deferred: break
        }
    }

    /// Reads the devices of readings that were evicted in this step though a sink lacked them.
    mutating func tallyEvicted() {
        if let plan = tallies.begin(ring.drainEvicted()) { directives.append(.tally(plan)) }
    }

    mutating func tallied(_ tally: TallyResult) {
        tallies.end()
        tallies.isAttributionDue = true
        for (sink, result, device, count) in tally.found where tally.generation == tallies.generation {
            sinks[sink].account.attribute(count, result, to: device)
            // Stored with the next block, as a start could not read these readings again.
            sinks[sink].account.checkpoint.takenAt = nil
        }
    }

    /// Adds readings to the first equation if a sink has completed more readings of a stream than were counted as
    /// stored.
    ///
    /// A faulty disk can lose the record of a stream. A start notices that by the sum of all streams, unless the disk
    /// has also lost counted readings. For example, 7 counted readings of one stream are gone, and 5 readings of
    /// another are in no record: the start finds only that 2 are gone. The 5 appear when they are uploaded, which
    /// proves that 5 more are gone.
    private mutating func recoverUncounted(at sink: Int, now: MonotonicInstant) {
        let suspects = sinks[sink].account.drainGrown(beyond: ledger)
        guard !suspects.isEmpty else { return }
        let streams = sinks[sink].account.streams
        var rest = uncountedReadings(streams)
        guard rest > 0 else { return }
        let early = earlyReadings
        for device in suspects {
            let completed = streams[device]?.completed ?? 0
            let count = min(rest, completed - min(completed, ledger[device].stored + (early[device] ?? 0)))
            guard count > 0 else { continue }
            rest -= count
            var found = StreamCounts()
            found.received = count
            found.stored = count
            ledger.count(found, for: device)
            for index in sinks.indices {
                sinks[index].machine.addMissed(count, reason: Self.missedReason)
                sinks[index].account.addUnattributed(count, .evicted(reason: Self.missedReason))
            }
            commits.scheduleState(now: now)
            report(.warning, "counters of device \(device) corrected: \(count) stored readings were not counted")
        }
    }

    /// Once nothing is pending at a sink, each stream lacks exactly its readings that have no stream yet. They are
    /// attributed if all of them met the same end.
    mutating func attributeTheRest(now: MonotonicInstant) {
        guard tallies.isAttributionDue else { return }
        tallies.isAttributionDue = false
        for index in sinks.indices { recoverUncounted(at: index, now: now) }
        for index in sinks.indices {
            let unattributed = sinks[index].account.unattributed
            guard let result = unattributed.results.first, unattributed.results.count == 1, tallies.isIdle,
                sinks[index].machine.counts.pending == 0
            else { continue }
            guard let open = openRows(sinks[index].account.streams),
                open.reduce(0, { $0 + $1.counts.pending }) == unattributed[result]
            else { continue }
            for row in open { sinks[index].account.attribute(row.counts.pending, result, to: row.device) }
        }
    }
}
