import GatewayCore
import LogFormat
import Model
import RingLog
import Uploads

extension World {
    /// Runs after every step, in constant time. All other checks run every five simulated seconds.
    func checkStep(_ gateway: SimulatedGateway) {
        if let log = gateway.process?.core.ring.currentLog, log != gateway.currentLog {
            if let book = reference.logHistory(log) {
                fail(.logsAreNew, gateway, "\(log) was already created by gateway \(book.owner), life \(book.run)")
            }
            gateway.currentLog = log
            _ = reference.open(log, owner: gateway.index, life: gateway.run)
        }
        noteIncarnation(gateway)
        guard time >= gateway.nextFullCheck || options.checksEveryStep else { return }
        gateway.nextFullCheck = time + 5 * SimulatedTime.second
        checkAll(gateway)
    }

    func checkAll(_ gateway: SimulatedGateway) {
        noteHoldings(gateway)
        checkLogViews(gateway)
        checkBounds(gateway)
        checkLedger(gateway)
        guard let core = gateway.core else { return }
        for sink in core.sinks.indices {
            for log in core.ring.logs.map(\.log) { checkWatermark(gateway, sink, log) }
        }
        gateway.restored = core.ring.statistics.restored
    }

    private func checkBounds(_ gateway: SimulatedGateway) {
        guard let core = gateway.core else { return }
        let logs = core.ring.logIDs.count + core.ring.copies.count
        let depths = core.depths
        // The ring limits waiting readings by their size, and sites with several gateways have a larger buffer. Each
        // simulated reading counts as more than 50 bytes. The readings of one block come on top, as they leave the
        // buffer while they are written, and return to it if the write fails.
        let pending = ringOptions.pendingBytes / 50 + 2500
        // The shared broker has two tickets: for its link, and for messages that are taken over.
        let shared = site == nil ? 0 : 2
        let bounds = [
            ("pending", depths.pending, pending), ("backlog", depths.backlog, gateway.sources.count + shared),
            ("tickets", depths.tickets, 2 + shared),
            ("changed progress", depths.changedProgress, (logs + 4) * sinks.count),
            ("deferred updates", depths.deferredUpdates, 64), ("undated", depths.undated, 33),
            ("held", depths.held, logs),
        ]
        for (name, count, most) in bounds where count > most { fail(.isBounded, gateway, "\(name): \(count)") }
    }

    private func checkLedger(_ gateway: SimulatedGateway) {
        guard let core = gateway.core else { return }
        if !core.ledger.isBalanced { fail(.countsBalance, gateway, "the received readings are not all accounted for") }
        for index in core.sinks.indices {
            if let text = core.imbalance(at: index) { fail(.countsBalance, gateway, text) }
            checkStreams(index, gateway, core)
        }
        guard !gateway.history.wasMemoryOnly, !gateway.history.isUnreliable else { return }
        for device in Set(core.ledger.devices).union(gateway.storedByDevice.keys).sorted() {
            let durable = gateway.storedByDevice[device] ?? 0
            guard core.ledger[device].stored != durable else { continue }
            if isRecordTableFull(core.ring) { gateway.history.wasRecordTableFull = true }
            // Without room for the record of a stream, a start knows only the sum.
            if gateway.history.wasRecordTableFull,
                core.ledger.total.stored == gateway.storedByDevice.values.reduce(0, +)
            {
                return
            }
            fail(.countsBalance, gateway, "\(device): \(core.ledger[device].stored) stored, \(durable) durable")
        }
    }

    /// `true` if the ring would refuse the record of a further stream. Large sites reach that with the small segments
    /// of a simulated ring.
    private func isRecordTableFull(_ ring: RingLog) -> Bool {
        var copy = ring
        do {
            try copy.put(StateKey(.max, "a further device"), [UInt8](repeating: 1, count: 32))
            return false
        } catch {
            return error == .tooManyStates
        }
    }

    /// Fails if a stream has more uploaded or refused readings than its sink has accepted or rejected.
    private func checkStreams(_ index: Int, _ gateway: SimulatedGateway, _ core: GatewayCore) {
        for device in core.sinks[index].account.streams.keys.sorted() where device != Ledger.unattributed {
            guard let counts = core.sinks[index].account.streams[device] else { continue }
            let there = reference.storedByDevice[index][device] ?? 0
            if counts.uploaded > there, !gateway.history.isUnreliable {
                fail(.watermarkIsTrue, gateway, "\(device) at sink \(index): \(counts.uploaded) of \(there) uploaded")
            }
            let bad = reference.poisonByDevice[device] ?? 0
            if counts.refused > bad { fail(.countsBalance, gateway, "\(device): \(counts.refused) refused of \(bad)") }
        }
    }

    /// Checks the current log after an answer of the sink. Other logs are checked every few seconds.
    func checkWatermark(_ gateway: SimulatedGateway, _ sink: Int) {
        guard let log = gateway.process?.core.ring.currentLog else { return }
        checkWatermark(gateway, sink, log)
    }

    /// `true` if damaged readings, which were counted as lost, were restored from peers since the last full check.
    /// They are pending again.
    private func hasComeBack(_ gateway: SimulatedGateway) -> Bool {
        gateway.process?.core.ring.statistics.restored ?? 0 > gateway.restored
    }

    /// Fails if a reading below the watermark is neither at the sink nor counted as lost.
    private func checkWatermark(_ gateway: SimulatedGateway, _ sink: Int, _ log: LogID) {
        guard let watermark = gateway.withCore({ $0.sinks[sink].machine.releasable(log) }) else { return }
        let before = gateway.watermarks[sink][log] ?? .zero
        guard before != watermark else { return }
        if watermark < before, !hasComeBack(gateway) {
            fail(.nothingGoesBack, gateway, "the watermark of \(log): \(before) to \(watermark)")
        }
        gateway.watermarks[sink][log] = watermark
        guard let book = reference.logHistory(log), watermark > before else { return }
        for offset in before.rawValue..<watermark.rawValue {
            let fate = book.state(offset)
            if let fate, fate.sinks & 1 << UInt8(sink) != 0 || fate.flags.contains(.poison) { continue }
            // It was counted as damaged, even if a later start finds something else at this offset.
            if gateway.history.isRotten, gateway.process?.core.sinks[sink].machine.counts.damaged ?? 0 > 0 { continue }
            let gaps = gateway.process?.core.ring.gaps(of: log) ?? []
            if gaps.contains(where: { $0.range.contains(Offset(offset)) }) { continue }
            // It was lost with the memory of a process without a disk, was never acknowledged, and is counted.
            let isInMemoryOnly = fate.map { $0.disks == 0 && !$0.flags.contains(.acknowledged) } ?? true
            let counts = gateway.process?.core.sinks[sink].machine.counts(log)
            if isInMemoryOnly, counts?.evicted.contains(where: { $0.reason == "never-on-disk" }) ?? false { continue }
            return fail(.watermarkIsTrue, gateway, "\(log)/\(offset) is not at \(sinks[sink].plan.name)")
        }
    }
}
