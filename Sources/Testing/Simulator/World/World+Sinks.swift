import Environment
import GatewayCore
import LogFormat
import Model
import Replication
import RingLog
import Uploads

extension World {
    /// Reads a chunk for a sink, and sends it.
    func read(_ sink: Int, _ request: SendRequest, _ source: SendSource, of gateway: SimulatedGateway) {
        guard let process = gateway.process else { return }
        let (whole, result) = source.perform(on: gateway.disk, cache: &process.blocks)
        let readings = options.bug == nil ? whole : tamper(read: whole)
        for reading in source.memory {
            recordReading(reading, from: gateway)
            reference.logHistory(reading.log)?.readings[Int(reading.offset.rawValue)]?.flags.insert(.fromMemory)
        }
        let count = request.range.lowerBound.distance(to: request.range.upperBound)
        guard readings.count == count else {
            if result.gaps.isEmpty, result.damage.isEmpty, !result.overwritten, result.failure == nil {
                fail(.noSilentGap, gateway, "a send has \(readings.count) of \(request.range) of \(request.log)")
            }
            for damage in result.damage { noteDamage(damage, at: gateway) }
            endSend(to: sink, of: process)
            return step(
                gateway,
                .unreadable(sink: sink, request.id, request.log, missing: result.gaps, damage: result.damage))
        }
        checkRead(request, readings, of: gateway)
        if sink == 0, isInLongOutage { countFault(.longOutage) }
        let isOut = sink == 0 && (isInFirstOutage || isInLongOutage)
        var health = gateway.reaches[sink] && !isOut ? sinks[sink].health : .gone
        let isSlow = health == .late || health == .storesAndTimesOut
        var delay = isSlow ? streams.sinks.draw(5000, 30_000) : streams.sinks.draw(1, 300)
        if !isHealed, health != .gone, scenario.faults.contains(.forgottenConnection),
            uplink.hasForgotten(gateway: gateway.index, sink: sink, at: time)
        {
            countFault(.forgottenConnection)
            health = .gone
            delay = RequestTimeout.standard.patience.nanoseconds / SimulatedTime.millisecond
        }
        if !isHealed, health != .gone, scenario.faults.contains(.slowUplink) {
            countFault(.slowUplink)
            // 20 kbit/s carry 20 readings of JSON in a second.
            let rate = 20 * Int64(1 + scenario.seed % 8)
            delay += uplink.carry(readings: count, perSecond: rate, at: time) / SimulatedTime.millisecond
        }
        if has(.slowSurvivor), gateways.contains(where: \.isGone) { delay = 50_000 }
        var shipment = Shipment(
            gateway: gateway.index, run: gateway.run, sink: sink, request: request, readings: readings, health: health
        )
        if sink == 0, scenario.receiver != nil {
            let clock = process.core.ring.clock
            shipment.items = readings.map { NativeBatch.Item($0, clock: clock) }
        }
        schedule(delay * SimulatedTime.millisecond, .arrival(shipment))
    }

    func endSend(to sink: Int, of process: SimulatedProcess) {
        if let index = process.sends.firstIndex(of: sink) { process.sends.remove(at: index) }
    }

    func arrive(_ shipment: Shipment) {
        let gateway = gateways[shipment.gateway]
        if let fault = shipment.health.fault { countFault(fault) }
        var outcome: SendOutcome
        if let refusal = refusalByLimit(of: shipment) {
            outcome = refusal
        } else if shipment.sink == 0, let rules = scenario.receiver {
            outcome =
                shipment.health.storesReadings ? search(shipment, rules) : answer(shipment.health, isPoisoned: false)
        } else {
            outcome = receive(shipment)
        }
        if has(.muteSink), shipment.sink == 0 { return }
        if has(.selfishSurvivor), gateways.contains(where: \.isGone),
            reference.logHistory(shipment.request.log)?.owner != shipment.gateway
        {
            outcome = .unavailable(reason: "not mine", retryAfter: nil)
        }
        switch outcome {
        case .refused, .partial: sinks[shipment.sink].refusals += 1
        default: break
        }
        if outcome == .accepted, gateway.run == shipment.run { noteReceipt(shipment) }
        let devices = BatchDevices(shipment.readings)
        deliver(
            .sent(sink: shipment.sink, shipment.request.id, outcome, devices), to: gateway, life: shipment.run)
    }

    private func receive(_ shipment: Shipment) -> SendOutcome {
        if shipment.health == .claimsSuccess { storePart(of: shipment) }
        let isPoisoned = scenario.hasBadReadings && shipment.readings.contains { isPoison($0.reading) }
        if isPoisoned, scenario.faults.contains(.poison) { countFault(.poison) }
        if shipment.health.storesReadings, !isPoisoned, !(has(.emptyReceipt) && isTurn(5)) {
            store(shipment)
            if has(.repeatedUpload), isTurn(20) { schedule(SimulatedTime.second, .arrival(shipment)) }
        }
        return answer(shipment.health, isPoisoned: isPoisoned)
    }

    private func answer(_ health: SharedSink.Health, isPoisoned: Bool) -> SendOutcome {
        switch health {
        case .good, .late: isPoisoned ? .refused(reason: "422") : .accepted
        case .storesAndTimesOut: .unavailable(reason: "timed out", retryAfter: nil)
        case .unavailable: .unavailable(reason: "503", retryAfter: nil)
        case .throttles: .unavailable(reason: "429", retryAfter: .seconds(streams.sinks.draw(0, 20)))
        case .gone: .unavailable(reason: "connection refused", retryAfter: nil)
        case .claimsSuccess: unconfirmed
        case .defers: .deferred(reason: "the subscriber is away")
        }
    }

    func store(_ shipment: Shipment) {
        let bit = UInt8(1) << UInt8(shipment.sink)
        sinks[shipment.sink].arrivals += 1
        for reading in shipment.readings {
            recordReading(reading, from: gateways[shipment.gateway])
            guard let book = reference.logHistory(reading.log), let fate = book.state(reading.offset.rawValue) else {
                continue
            }
            guard fate.sinks & bit == 0 else {
                checkDuplicate(Key(reading), shipment)
                continue
            }
            book.readings[Int(reading.offset.rawValue)]?.sinks |= bit
            reference.storedByDevice[shipment.sink][reading.reading.series.device, default: 0] += 1
        }
    }

    /// Records that the process has a receipt for these readings.
    private func noteReceipt(_ shipment: Shipment) {
        guard let book = reference.logHistory(shipment.request.log) else { return }
        let taker = ReferenceLog.Uploader(gateway: Int32(shipment.gateway), life: Int32(shipment.run), at: time)
        for reading in shipment.readings { book.note(taker, of: reading.offset.rawValue, at: shipment.sink) }
    }

    func isPoison(_ reading: Reading) -> Bool {
        guard scenario.hasBadReadings, let value = reading.value.serial else { return false }
        return scenario.faults.contains(.poison) && ReferenceModel.isPoison(Int(value))
            || isBeforeFirstPartition(Int(value))
    }

    /// Records that readings on this disk are damaged. A peer may still have them.
    func noteDamage(_ damage: DamagedRange, at gateway: SimulatedGateway) {
        if !gateway.history.isUnreliable { fail(.noRottenReading, gateway, "damage without a fault: \(damage)") }
        guard let book = reference.logHistory(damage.log) else { return }
        // Removed at once, so that the next look finds them new if they are restored before it.
        gateway.holdings[damage.log]?.remove(damage.range)
        for offset in damage.range.lowerBound.rawValue..<damage.range.upperBound.rawValue
        where offset < UInt64(book.readings.count) {
            book.readings[Int(offset)]?.disks &= ~gateway.bit
        }
    }
}
