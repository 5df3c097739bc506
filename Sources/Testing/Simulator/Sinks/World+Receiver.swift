import HTTPClient
import LogFormat
import Model
import Sinks
import Uploads

/// The first sink, if it has ``ReceiverRules``. It answers with the words of real servers, which the real formats read.
extension World {
    private struct Response {
        let status: Int
        var text = ""
    }

    /// After the outage of a calm history, the longest back-off and the backlog take this long at most.
    private static let recovery = 90 * SimulatedTime.second
    /// The time within which a reading arrives from then on. It includes the commit, the linger, and the search for a
    /// bad reading in a request before it.
    private static let delivery = 30 * SimulatedTime.second

    var isInFirstOutage: Bool {
        (scenario.receiver?.isCalm == true || requestLimit?.isCalm == true) && time < ReceiverRules.outage
    }

    /// Makes the requests of one send, as `HTTPSink` does.
    func search(_ shipment: Shipment, _ rules: ReceiverRules) -> SendOutcome {
        let gateway = gateways[shipment.gateway]
        let process = gateway.run == shipment.run ? gateway.process : nil
        var batch = NativeBatch(
            node: NodeID(high: 0, low: 0), gateway: "", log: shipment.request.log,
            base: shipment.request.range.lowerBound,
            items: shipment.items)
        var memory = process?.refusals ?? RefusalMemory()
        var search = memory.search(batch)
        // A search may give up readings that it does not send.
        _ = refused(batch.items, of: shipment, rules)
        while let items = search.request {
            batch.items = items
            let response = respond(to: batch, shipment, rules)
            search.record(
                shipment.health == .storesAndTimesOut ? .lost(reason: "timed out") : read(response, batch, rules))
        }
        let outcome = memory.finish(search)
        process?.refusals = memory
        return outcome
    }

    private func read(_ response: Response, _ batch: NativeBatch, _ rules: ReceiverRules) -> ReceiverAnswer {
        let now = UnixTime(wallMilliseconds - (rules.retention ?? 0) / SimulatedTime.millisecond + 3_600_000)
        let format: any HTTPFormat = rules.server == .influx ? InfluxFormat(.influxdb) : RemoteWriteFormat { now }
        switch response.status {
        case 204: return .outcome(.accepted)
        case 413: return .outcome(.tooLarge(reason: "413"))
        case 422: return .outcome(.refused(reason: "422"))
        default:
            let answer =
                has(.refusalAsOutage) ? nil : format.explain(status: response.status, text: response.text, batch)
            return answer ?? .outcome(.unavailable(reason: "\(response.status)", retryAfter: nil))
        }
    }

    private var wallMilliseconds: Int64 { BoardClock.worldWall / 1000 + time / SimulatedTime.millisecond }

    private func respond(to batch: NativeBatch, _ shipment: Shipment, _ rules: ReceiverRules) -> Response {
        if let limit = rules.sizeLimit, batch.count > limit {
            countFault(.sinkLimits)
            return Response(status: 413)
        }
        if readings(batch.items, of: shipment).contains(where: { isPoison($0.reading) }) {
            countFault(scenario.faults.contains(.poison) ? .poison : .sinkRetention)
            return Response(status: 422)
        }
        let (old, late, conflicting) = refused(batch.items, of: shipment, rules)
        if !old.isEmpty { countFault(.sinkRetention) }
        if !late.isEmpty { countFault(.sinkOrder) }
        if rules.server == .prometheus, !old.isEmpty {
            return rules.needsOrder
                ? Response(status: 400, text: "out of bounds\n") : Response(status: 500, text: "too old sample\n")
        }
        guard late.isEmpty else { return Response(status: 400, text: "out of order sample\n") }
        let dropped = Set((old + conflicting).map(\.offset))
        let kept = batch.items.filter { !dropped.contains($0.offset) }
        var part = shipment
        part.readings = readings(kept, of: shipment)
        if !kept.isEmpty { store(part) }
        for item in kept { sinks[0].newest.merge([place(of: item, shipment): item.time], uniquingKeysWith: max) }
        if let series = conflicting.first?.series {
            let text =
                "partial write: field type conflict: input field \"\(series.metric)\" on measurement \"\(series.device)\" is type "
                + "float, already exists as type string dropped=\(conflicting.count)"
            return Response(status: 400, text: text)
        }
        guard !old.isEmpty else { return Response(status: 204) }
        return rules.server == .thanos
            ? Response(status: 409, text: "writing locally: add \(old.count) samples: too old sample")
            : Response(status: 400, text: "partial write: points beyond retention policy dropped=\(old.count)")
    }

    private func readings(_ items: [NativeBatch.Item], of shipment: Shipment) -> [StoredReading] {
        items.map { shipment.readings[shipment.request.range.lowerBound.distance(to: $0.offset)] }
    }

    private func place(of item: NativeBatch.Item, _ shipment: Shipment) -> SharedSink.Place {
        SharedSink.Place(gateway: reference.logHistory(shipment.request.log)?.owner ?? 0, series: item.series)
    }

    /// The readings that the receiver would refuse now. They are no longer expected at any sink.
    private func refused(_ items: [NativeBatch.Item], of shipment: Shipment, _ rules: ReceiverRules)
        -> (old: [NativeBatch.Item], late: [NativeBatch.Item], conflicting: [NativeBatch.Item])
    {
        let horizon =
            rules.server == .plain ? nil : rules.retention.map { wallMilliseconds - $0 / SimulatedTime.millisecond }
        let old = items.filter { $0.time.rawValue < horizon ?? .min }
        let current = items.filter { $0.time.rawValue >= horizon ?? .min }
        let late = current.filter { rules.needsOrder && $0.time < sinks[0].newest[place(of: $0, shipment)] ?? $0.time }
        let conflicting = current.filter { rules.hasConflicts && $0.series.description.stableHash.isMultiple(of: 3) }
        guard let book = reference.logHistory(shipment.request.log) else { return (old, late, conflicting) }
        for item in late where rules.isCalm && rules.retention == nil {
            guard let fate = book.state(item.offset.rawValue), fate.sinks & 1 == 0, !fate.flags.contains(.poison) else {
                continue
            }
            fail(
                .arrivesInTime, gateways[shipment.gateway],
                "\(Key(book.log, item.offset.rawValue)) is sent after a newer reading")
        }
        for item in old + late + conflicting where book.state(item.offset.rawValue)?.flags.contains(.poison) == false {
            book.readings[Int(item.offset.rawValue)]?.flags.insert(.poison)
            reference.notePoison(item.series.device)
        }
        return (old, late, conflicting)
    }

    /// `true` if a receiver that gives no reasons refuses the reading with this value for its age. These are few
    /// chunks: with no new reading, each costs a pause of up to a minute, and a history has much smaller chunks than a
    /// real gateway.
    func isBeforeFirstPartition(_ value: Int) -> Bool {
        guard let rules = scenario.receiver, rules.server == .plain, rules.retention != nil else { return false }
        return value < min(8 * scenario.chunkReadings, 300)
    }

    /// Fails if a reading of a calm history is overdue. Call it every few seconds.
    func checkDelivery() {
        guard let rules = scenario.receiver, rules.isCalm, !scenario.faults.contains(.crash) else { return }
        let due =
            (ReceiverRules.outage + Self.recovery)..<max(time - Self.delivery, ReceiverRules.outage + Self.recovery)
        for book in reference.logs {
            for (offset, fate) in book.readings.enumerated() {
                guard let fate, fate.sinks & 1 == 0, due.contains(reference.createdAt[fate.value]) else { continue }
                let isConflicting = rules.hasConflicts && fate.reading.series.description.stableHash.isMultiple(of: 3)
                if isPoison(fate.reading) || isConflicting { continue }
                return fail(.arrivesInTime, gateways[book.owner], "\(Key(book.log, UInt64(offset))) has not arrived")
            }
        }
    }
}
