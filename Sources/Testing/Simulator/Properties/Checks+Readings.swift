import Environment
import GatewayCore
import LogFormat
import Model
import Replication
import RingLog
import Uploads

extension World {
    /// Records a reading under its key. A key must always have the same reading, and a reading only one key.
    func recordReading(_ stored: StoredReading, from gateway: SimulatedGateway) {
        if reference.logHistory(stored.log)?.has(stored) ?? false { return }
        if stored.reading.series.isDownsampled { return recordWindow(window: stored, from: gateway) }
        // The readings of a plant are not numbered.
        let number = plant == nil ? stored.reading.value.serial ?? -1 : nil
        if let number, !(0..<Double(reference.createdAt.count)).contains(number) {
            return fail(.noRottenReading, gateway, "\(Key(stored)) came from no source: \(stored.reading)")
        }
        let book =
            reference.logHistory(stored.log) ?? reference.open(stored.log, owner: gateway.index, life: gateway.run)
        if let before = book.state(stored.offset.rawValue) {
            return fail(.sameKeySameBytes, gateway, "\(Key(stored)): \(before.reading), then \(stored.reading)")
        }
        book.note(stored.offset.rawValue, stored.reading, at: time)
        guard let number else { return }
        let key = Key(stored)
        if let other = reference.keyOfValue[Int(number)] {
            checkDouble(key, other, from: gateway)
            reference.storedAgain.append(Int(number))
        }
        reference.keyOfValue[Int(number)] = key
        if isPoison(stored.reading) {
            book.readings[Int(stored.offset.rawValue)]?.flags.insert(.poison)
            reference.notePoison(stored.reading.series.device)
        }
    }

    /// Fails if a reading is stored twice, unless the first one was not durable or its disk was faulty.
    private func checkDouble(_ key: Key, _ other: Key, from gateway: SimulatedGateway) {
        guard let first = reference.state(other), !first.flags.contains(.fromMemory), !gateway.history.wasMemoryOnly,
            !gateway.history.isUnreliable, !reference.doubtful.contains(first.value)
        else { return }
        fail(.noDuplicates, gateway, "the reading \(first.value) has the keys \(other) and \(key)")
    }

    /// Adds a durable reading to the expected counter of its gateway.
    func count(_ book: ReferenceLog, _ place: Int) {
        guard let fate = book.readings[place], !fate.flags.contains(.counted) else { return }
        book.readings[place]?.flags.insert(.counted)
        gateways[book.owner].storedByDevice[fate.reading.series.device, default: 0] += 1
    }

    func checkSend(_ request: SendRequest, of gateway: SimulatedGateway) {
        guard request.log == gateway.process?.core.ring.currentLog, !gateway.history.wasMemoryOnly else { return }
        let durable = gateway.process?.core.ring.durableEnd ?? .zero
        if request.range.upperBound > durable {
            fail(.syncedFirst, gateway, "\(request.range) is sent, \(durable) is durable")
        }
    }

    func checkRead(_ request: SendRequest, _ readings: [StoredReading], of gateway: SimulatedGateway) {
        var expected = request.range.lowerBound
        let wait = Self.clockWait.nanoseconds / 32 * 30
        let isOwn = gateway.withCore { $0.ring.isCopy(request.log) } == false
        for stored in readings {
            if stored.log != request.log || stored.offset != expected {
                return fail(.noSilentGap, gateway, "a send has \(stored.offset) where \(expected) belongs")
            }
            expected = expected.advanced(by: 1)
            recordReading(stored, from: gateway)
            // A copy does not wait for the clock, as its gateway may be dead and send no anchor. This includes logs
            // that this board wrote under another node id, before it lost its disk.
            guard isOwn, !stored.reading.timestamp.isTrusted, stored.reading.timestamp.boot == gateway.clock.boot,
                let fate = reference.state(Key(stored)), reference.createdAt.indices.contains(fate.value)
            else { continue }
            // A sink that a reload adds gets readings that have waited in an earlier run without waiting again.
            let start = gateway.process?.hasExchangedUploads ?? false ? 0 : gateway.runStartedAt
            // The value of a downsampled window, such as a mean, is not the number of a reading.
            let stampedAt = MonotonicInstant(nanoseconds: stored.reading.timestamp.uptime.rawValue * 1000)
            let createdAt =
                stored.reading.series.isDownsampled
                ? gateway.clock.moment(of: stampedAt) : reference.createdAt[fate.value]
            let since = max(createdAt, start)
            let isDated = gateway.withCore { $0.ring.time(of: stored.reading.timestamp).isTrusted } ?? true
            if !isDated, time - since < wait {
                fail(.waitsForClock, gateway, "\(stored.offset) is sent undated after \(time - since) ns")
            }
        }
    }

    func checkAcknowledged(_ message: PublishedMessage, of gateway: SimulatedGateway) {
        for (_, value) in message.values {
            guard let key = reference.keyOfValue[value], let fate = reference.state(key) else {
                return checkRefused(message, by: gateway)
            }
            let isOnDisk = fate.flags.contains(.durable) || gateway.unsynced.contains(key)
            // An earlier process had it in memory only. It has come again, and has no new key.
            if !isOnDisk, ringOptions.retention == .rejectNew, reference.logHistory(key.log)?.run != gateway.run {
                return checkRefused(message, by: gateway)
            }
            reference.logHistory(key.log)?.readings[Int(key.offset)]?.flags.insert(.acknowledged)
            if isOnDisk { continue }
            // A reload may have changed which sinks this gateway requires.
            let uploads = gateway.process?.core.sinks ?? []
            let awaited = uploads.contains(where: \.isRequired) ? uploads.filter(\.isRequired) : uploads
            for (index, sink) in sinks.enumerated() where awaited.contains(where: { $0.name == sink.plan.name }) {
                if fate.sinks & 1 << UInt8(index) == 0, !fate.flags.contains(.poison) {
                    fail(.syncedFirst, gateway, "\(key) is acknowledged without a disk and is not at \(sink.plan.name)")
                }
            }
        }
    }

    /// Checks a reading that a sink gets again. This is allowed only if the first answer was lost, with a process or on
    /// the way, or another gateway's proof of it was.
    func checkDuplicate(_ key: Key, _ shipment: Shipment) {
        sinks[shipment.sink].duplicates += 1
        guard let taker = reference.logHistory(key.log)?.uploader(of: key.offset, at: shipment.sink) else { return }
        let first = gateways[Int(taker.gateway)]
        guard first.run == Int(taker.life), first.process?.hasRenamedUpload == false else { return }
        // Like a restart, a reload forgets the accepted parts of a chunk that was being split to find a refused
        // reading.
        if first.process?.hasExchangedUploads == true, scenario.hasBadReadings { return }
        // A chunk of an earlier process may arrive late.
        guard gateways[shipment.gateway].run == shipment.run else { return }
        if first.index == shipment.gateway {
            fail(.boundedDuplicates, first, "\(key) goes to \(sinks[shipment.sink].plan.name) twice from one process")
        } else if healedAt > 0, canProve(key, shipment) {
            sinks[shipment.sink].duplicatesAfterRepair += 1
        }
    }

    /// `true` if another gateway could prove to the sender that the sink has the reading: it has the proof, holds the
    /// reading, and knows that the sender does. Where full rings had no room for all of a log, the sender may hold more
    /// pieces of it than its claim can list, and each piece may be only a part of what a receipt covers.
    private func canProve(_ key: Key, _ shipment: Shipment) -> Bool {
        guard let sender = gateways[shipment.gateway].process?.core.cluster?.setup.node else { return false }
        return gateways.contains { gateway in
            guard gateway.index != shipment.gateway, (reference.state(key)?.disks ?? 0) & gateway.bit != 0,
                let cluster = gateway.process?.core.cluster, cluster.setup.sinks.indices.contains(shipment.sink),
                let log = cluster.replicator.knownLogs.first(where: { $0.log == key.log }),
                cluster.replicator.holders(of: log, at: Offset(key.offset)).contains(sender)
            else { return false }
            return cluster.coordinator.proved(cluster.setup.sinks[shipment.sink], log).contains(Offset(key.offset))
        }
    }
}
