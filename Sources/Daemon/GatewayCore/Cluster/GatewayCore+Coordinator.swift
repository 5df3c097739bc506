import Environment
import GossipState
import LogFormat
import Model
import Replication
import RingLog
import Uploads

// Who uploads which log: the coordinator decides, and the upload machines send.
extension GatewayCore {
    mutating func stepCoordinator(_ event: CoordinatorEvent, now: MonotonicInstant) {
        let steps = cluster?.coordinator.step(event, now: now, using: &random) ?? []
        // First, as the directives below may step this machine again, and its later answer counts.
        for case .wake(let moment) in steps { cluster?.wakes.coordinator = moment }
        for directive in steps {
            switch directive {
            case .wake: break
            case .start(let sink, let log): stepUpload(sink, .paused(log.log, false), now: now)
            case .stop(let sink, let log): stepUpload(sink, .paused(log.log, true), now: now)
            case .allow(let sink, let log, let chunks): stepUpload(sink, .allow(log.log, chunks: chunks), now: now)
            case .complete(let sink, let log, let range, let isRefused):
                stepUpload(sink, isRefused ? .refusedToPeer(log.log, range) : .delivered(log.log, range), now: now)
                queueLogUpdate(log)
            case .limit(let sink, let log, let end): stepUpload(sink, .limit(log.log, below: end), now: now)
            case .save(let key, let record): save(record, of: key, now: now)
            case .digest(let log, let range): read(.digest, log, range)
            case .publish(let key, let claim):
                let name = StateName(ClusterSpace.uploads, key.bytes)
                publish(claim.encode(), as: name, forHoldersOf: key.log, now: now)
                let version = cluster?.gossip.version ?? 0
                stepCoordinator(.published(key, version: version), now: now)
            case .withdraw(let key): withdraw(StateName(ClusterSpace.uploads, key.bytes), now: now)
            case .sinkReachedByPeer(let sink): stepUpload(sink, .reachedByPeer, now: now)
            case .alarm(let text): report(.warning, text)
            }
        }
    }

    private mutating func stepUpload(_ sink: SinkID, _ event: UploadEvent, now: MonotonicInstant) {
        guard let index = cluster?.setup.sinks.firstIndex(of: sink) else { return }
        stepUpload(index, event, now: now)
    }

    /// Passes on that a sink no longer waits for readings, as this gateway or a peer has found.
    mutating func reportCompleted(_ index: Int, _ completed: CompletedRange, now: MonotonicInstant) {
        guard let sink = cluster?.setup.sinks[index], let log = name(of: completed.log) else { return }
        queueLogUpdate(log)
        // The coordinator gets this gateway's uploads by their receipts, and has itself reported those of peers.
        if completed.result == .uploaded || completed.isByPeer { return }
        if completed.result == .refused { return stepCoordinator(.refused(sink, log, completed.range), now: now) }
        reportLost(completed.range, of: completed.log, as: completed.result, at: index, now: now)
    }

    /// Passes on that a sink has accepted a send of this gateway.
    mutating func reportReceipt(
        _ index: Int, _ log: LogID, _ range: Range<Offset>, digest: UInt64?, now: MonotonicInstant
    ) {
        guard let sink = cluster?.setup.sinks[index], let log = name(of: log) else { return }
        queueLogUpdate(log)
        stepCoordinator(.uploaded(sink, log, range, digest: digest), now: now)
    }

    /// Passes on that a sink has refused a send of one reading.
    mutating func reportRefusal(_ index: Int, _ log: LogID, _ offset: Offset, now: MonotonicInstant) {
        guard let sink = cluster?.setup.sinks[index], let log = name(of: log) else { return }
        stepCoordinator(.refusedOnce(sink, log, offset), now: now)
    }

    /// Checks a peer's receipt against the readings here. If it proves right, the sinks' accounts need to have the
    /// devices of these readings.
    mutating func digestCompleted(
        _ log: LogName, _ range: Range<Offset>, _ devices: BatchDevices?, now: MonotonicInstant
    ) {
        let isOwn = !ring.isCopy(log.log)
        for index in sinks.indices where isOwn {
            if let devices { sinks[index].account.addSend(devices) }
        }
        stepCoordinator(.digested(log, range, devices?.digest), now: now)
        for index in sinks.indices where isOwn {
            let machine = sinks[index].machine
            sinks[index].account.forget { !machine.isUnderWay($0, $1) }
        }
    }

    /// Publishes which sinks this gateway has and reaches, if that changed.
    mutating func publishSinks(now: MonotonicInstant) {
        guard cluster?.stage.hasStarted ?? false else { return }
        for index in sinks.indices {
            let moment = sinks[index].machine.breaker.retryAt.flatMap { $0 > now ? $0 : nil }
            guard cluster?.announcedSinks.setRetryTime(moment, ofSink: index) ?? false,
                let sink = cluster?.setup.sinks[index]
            else { continue }
            stepCoordinator(.sinkPaused(sink, until: moment), now: now)
        }
        guard let statuses = cluster?.updateSinks(sinks, now: now), let node = cluster?.node else { return }
        stepCoordinator(.sinks(of: node, statuses), now: now)
        publish(SinkStatus.encode(statuses), as: StateName(ClusterSpace.sinks, [0]), now: now)
    }

    /// Passes on to the replicator if any gateway requires a sink.
    mutating func updateRequiredSinks(now: MonotonicInstant) {
        let areRequired = cluster?.coordinator.required.isEmpty == false || sinks.contains { $0.isRequired }
        guard cluster?.replicator.areSinksRequired != areRequired else { return }
        stepReplication(.sinksRequired(areRequired), now: now)
    }

    private mutating func queueLogUpdate(_ log: LogName) {
        if cluster?.logsToUpdate.contains(log) == false { cluster?.logsToUpdate.append(log) }
    }

    /// Readings that no required sink of the cluster lacks are not copied any more. They may be evicted as soon as the
    /// progress that says so is durable.
    mutating func updateUploadedLogs(now: MonotonicInstant) {
        guard let logs = cluster?.logsToUpdate, !logs.isEmpty else { return }
        cluster?.logsToUpdate.removeAll(keepingCapacity: true)
        for log in logs {
            if sinks.isEmpty { release(log.log) }
            guard let completed = cluster?.coordinator.completedRanges(log), !completed.isEmpty else { continue }
            stepReplication(.uploaded(log, completed), now: now)
        }
    }
}
