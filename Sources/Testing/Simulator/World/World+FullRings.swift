import Environment
import GatewayCore
import LogFormat
import Model
import RingLog

/// Readings for which a ring has no room, and readings that expire.
extension World {
    static let downsampleWindow = Duration.seconds(5)

    // MARK: Rejected

    /// Checks an acknowledged message without a key: the full ring must have rejected it, and must count that.
    func checkRefused(_ message: PublishedMessage, by gateway: SimulatedGateway) {
        guard ringOptions.retention == .rejectNew else {
            return fail(.syncedFirst, gateway, "\(message.values[0].value) is acknowledged and not stored")
        }
        let device = message.device
        countFault(.rejectNew)
        guard let process = gateway.process else { return }
        // Failed writes can cost a full ring both segments for its counts, and it may drop nothing to get them back.
        // It then acknowledges without a commit.
        if process.failedSegments.count >= 2, process.syncedAt != time {
            process.refusedWithoutRoom[device, default: 0] += UInt64(message.values.count)
        } else {
            gateway.refusedByDevice[device, default: 0] += UInt64(message.values.count)
        }
        guard !gateway.history.wasMemoryOnly, !gateway.history.isUnreliable else { return }
        let counted = process.core.ledger[device].dropped["ring-full"]
        let refused = (gateway.refusedByDevice[device] ?? 0) + (process.refusedWithoutRoom[device] ?? 0)
        if counted < refused {
            fail(.countsBalance, gateway, "\(device): \(counted) of \(refused) refused readings are counted")
        }
    }

    // MARK: Downsampled

    /// Records downsampled windows. A gateway does not report them as stored, so they are read from its disk.
    func recordWindows(of gateway: SimulatedGateway) {
        guard ringOptions.retention == .downsample, !(gateway.process?.core.isMemoryOnly ?? true),
            let log = gateway.process?.core.ring.currentLog, let end = gateway.process?.core.ring.durableEnd,
            let book = reference.logHistory(log)
        else { return }
        var unknown = OffsetRanges()
        for offset in UInt64(book.scannedEnd)..<max(end.rawValue, UInt64(book.scannedEnd))
        where book.state(offset) == nil {
            unknown.insert(Offset(offset)..<Offset(offset + 1))
        }
        for range in unknown.ranges {
            guard let plan = gateway.process?.core.ring.readPlan(log: log, range: range, limit: .max) else { return }
            for stored in plan.perform(on: gateway.disk).readings {
                let place = Int(stored.offset.rawValue)
                recordReading(stored, from: gateway)
                book.readings[place]?.flags.insert(.durable)
                book.readings[place]?.disks |= gateway.bit
                gateway.holdings[log, default: OffsetRanges()].insert(stored.offset..<stored.offset.advanced(by: 1))
                count(book, place)
            }
        }
        book.scannedEnd = Int(end.rawValue)
    }

    /// Records a downsampled window, which is a reading with a key of its own.
    func recordWindow(window stored: StoredReading, from gateway: SimulatedGateway) {
        let stored = has(.wrongWindow) ? tamper(window: stored) : stored
        let book =
            reference.logHistory(stored.log) ?? reference.open(stored.log, owner: gateway.index, life: gateway.run)
        if let before = book.state(stored.offset.rawValue) {
            guard before.reading != stored.reading else { return }
            return fail(.sameKeySameBytes, gateway, "\(Key(stored)): \(before.reading), then \(stored.reading)")
        }
        book.note(stored.offset.rawValue, stored.reading, at: time)
        countFault(.downsample)
        if isPoison(stored.reading) {
            book.readings[Int(stored.offset.rawValue)]?.flags.insert(.poison)
            reference.notePoison(stored.reading.series.device)
        }
        if stored.reading.series.metric.hasSuffix(".count") { checkWindow(book, stored, gateway) }
    }

    /// Checks a window when its last part arrives, the count after minimum, maximum and mean. Each reading has a unique
    /// number, and later ones have greater numbers.
    private func checkWindow(_ book: ReferenceLog, _ last: StoredReading, _ gateway: SimulatedGateway) {
        let offset = last.offset.rawValue
        let window = last.reading.series.metric.dropLast(5)
        let numbers = ["min", "max", "mean", "count"].enumerated().compactMap { index, statistic -> Double? in
            guard offset >= 3, let reading = book.state(offset - 3 + UInt64(index))?.reading,
                reading.series.metric == "\(window)\(statistic)", reading.timestamp == last.reading.timestamp,
                case .number(let number) = reading.value
            else { return nil }
            return number
        }
        // Parts of a window may be left after it was evicted.
        guard numbers.count == 4 else { return }
        let least = numbers[0]
        let greatest = numbers[1]
        let mean = numbers[2]
        let count = numbers[3]
        let isTold = least >= 0 && greatest < Double(reference.createdAt.count) && least <= greatest
        // Whether a reading may be stored twice is checked where it happens.
        let repeated = reference.storedAgain.count { least <= Double($0) && Double($0) <= greatest }
        guard isTold, least...greatest ~= mean, count >= 2, count <= greatest - least + 1 + Double(repeated) else {
            let text = "\(Key(last)): \(count) readings of \(least)...\(greatest), mean \(mean)"
            return fail(.windowsAreTrue, gateway, text)
        }
    }

    // MARK: Expired

    /// Expires readings before a random time, if every required sink has them. One time in eight this is in the future,
    /// as with a clock that runs ahead.
    func expire(on gateway: SimulatedGateway) {
        guard gateway.process != nil, gateway.parked == nil, gateway.clock.isTrusted else { return }
        let kind = FaultKind.expiry.rawValue
        let isAhead = streams.faults[kind].isOne(in: 8)
        let age = isAhead ? -100_000 : streams.faults[kind].draw(0, 40)
        let limit = (BoardClock.worldWall + time / 1000) / 1000 - age * 1000
        let before = gateway.process?.core.ring.statistics.expired ?? 0
        step(gateway, .expire(before: UnixTime(limit)))
        if gateway.process?.core.ring.statistics.expired ?? 0 > before { countFault(.expiry) }
    }
}
