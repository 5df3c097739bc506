import Environment
import GatewayCore
import LogFormat
import Membership
import Model
import Replication
import RingLog
import Uploads

/// A gateway that lost its power, and the times at which the others detected that.
struct FigureKill {
    let victim: Int
    let node: NodeID
    let at: Int64
    /// Time of the first suspicion by another gateway.
    var suspectAt: Int64?
    /// Time at which each gateway declared it dead.
    var deadAt: [Int: Int64] = [:]
    /// The first upload of one of its logs by another gateway.
    var takenOver: (by: Int, at: Int64)?
    /// Logs that it wrote.
    var logs: [LogID] = []
}

/// Readings that are not yet on all disks that should hold them.
struct FreshReadings {
    struct Waiting {
        let gateway: Int
        let log: LogID
        let offset: Offset
        let handedOver: Int64
        var missing: [Int]
    }

    /// Time at which a reading was submitted, by its value.
    var handedOver: [Double: Int64] = [:]
    var waiting: [Waiting] = []
    /// Nanoseconds from the submission until the last disk had the reading.
    var ages: [Int64] = []
}

/// Sources that submit single readings, at random intervals with a mean of `interval`.
struct FigureFeed {
    var gateways: [Int]
    var window: Duration
    var interval: Int64
    var until: Int64
    var next = 0.0
}

/// The sink that all gateways share.
struct FigureSink {
    static let id = SinkID(1)
    static let setup = GatewayCore.SinkSetup(name: "sink", isRequired: true, settings: UploadSettings())

    var isAway = false
    /// Number of arrivals of each reading, by log and offset.
    var arrivals: [LogID: [UInt8]] = [:]
    var readings = 0
    var duplicates = 0
}

extension FigureSite {
    // MARK: Deaths

    func watchKill(from index: Int) {
        guard let watched = kill, index != watched.victim, watched.deadAt[index] == nil,
            let state = gateways[index].core?.cluster?.membership.member(watched.node)?.state
        else { return }
        switch state {
        case .alive: break
        case .suspect: if watched.suspectAt == nil { kill?.suspectAt = time }
        default: kill?.deadAt[index] = time
        }
    }

    // MARK: Copies

    func noteStored(_ readings: [StoredReading], at index: Int) {
        guard fresh != nil, let core = gateways[index].core, let cluster = core.cluster else { return }
        for stored in readings {
            guard case .number(let value) = stored.reading.value,
                let handedOver = fresh?.handedOver.removeValue(forKey: value)
            else { continue }
            let name = LogName(node: cluster.node, log: stored.log)
            let holders = cluster.replicator.placement(of: name).compactMap { self.index(of: $0) }
            fresh?.waiting.append(
                FreshReadings.Waiting(
                    gateway: index, log: stored.log, offset: stored.offset, handedOver: handedOver,
                    missing: holders.filter { $0 != index }))
        }
    }

    func watchCopies(at index: Int) {
        guard let waiting = fresh?.waiting, let ring = gateways[index].core?.ring else { return }
        var isAnyDone = false
        for place in waiting.indices where waiting[place].missing.contains(index) {
            let ranges = ring.ranges(of: waiting[place].log)
            guard ranges.contains(where: { $0.contains(waiting[place].offset) }) else { continue }
            fresh?.waiting[place].missing.removeAll { $0 == index }
            guard fresh?.waiting[place].missing.isEmpty ?? false else { continue }
            fresh?.ages.append(time - waiting[place].handedOver)
            isAnyDone = true
        }
        if isAnyDone { fresh?.waiting.removeAll { $0.missing.isEmpty } }
    }

    // MARK: Sources

    func begin(_ feed: FigureFeed) {
        self.feed = feed
        for gateway in feed.gateways {
            let first = random.draw(0, feed.interval)
            heap.push(.submission(gateway: gateway), at: time + first)
        }
    }

    func submit(at index: Int) {
        guard let feed, time < feed.until else { return }
        let pause = random.draw(0, 2 * feed.interval)
        heap.push(.submission(gateway: index), at: time + pause)
        guard gateways[index].core != nil else { return }
        self.feed?.next += 1
        fresh?.handedOver[feed.next + 1] = time
        submit([feed.next + 1], at: index, window: feed.window)
    }

    /// Submits a reading for each value, each in a message of its own.
    func submit(_ values: [Double], at index: Int, window: Duration) {
        let timestamp = gateways[index].clock.timestamp(time, jitter: 0)
        let entries = values.enumerated().map { place, value in
            let series = Series(device: DeviceID("g\(index)-d\(place % 4)"), metric: "temperature", unit: "°C")
            return Entry([Reading(series: series, timestamp: timestamp, value: .number(value))])
        }
        step(index, .submitted(Submission(entries: entries, window: window)))
    }

    // MARK: Sink

    func noteSend(_ request: SendRequest, from index: Int) {
        guard let kill, kill.takenOver == nil, index != kill.victim, kill.logs.contains(request.log) else { return }
        self.kill?.takenOver = (index, time)
    }

    func read(_ request: SendRequest, _ source: SendSource, of index: Int) {
        let (readings, result) = source.perform(on: gateways[index].disk, cache: &gateways[index].blocks)
        guard readings.count == request.range.lowerBound.distance(to: request.range.upperBound) else {
            return step(
                index, .unreadable(sink: 0, request.id, request.log, missing: result.gaps, damage: result.damage))
        }
        let shipment = FigureShipment(
            gateway: index, run: gateways[index].run, request: request, readings: readings)
        heap.push(.arrival(shipment), at: time + conditions.sinkAnswer)
    }

    func arrive(_ shipment: FigureShipment) {
        var outcome = SendOutcome.unavailable(reason: "connection refused", retryAfter: nil)
        if !sink.isAway {
            outcome = .accepted
            for reading in shipment.readings { keep(reading) }
        }
        deliver(
            .sent(sink: 0, shipment.request.id, outcome, BatchDevices(shipment.readings)), to: shipment.gateway,
            life: shipment.run)
    }

    private func keep(_ reading: StoredReading) {
        let place = Int(reading.offset.rawValue)
        var counts = sink.arrivals.removeValue(forKey: reading.log) ?? []
        while counts.count <= place { counts.append(0) }
        if counts[place] == 0 { sink.readings += 1 } else { sink.duplicates += 1 }
        counts[place] &+= 1
        sink.arrivals[reading.log] = counts
    }
}
