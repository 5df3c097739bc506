import Environment
import Model
import Uploads

@testable import Replication

/// Gossip, copies, sinks and time.
extension CoordinatorWorld {
    mutating func put(_ index: Int, _ fact: WorldFact, _ bytes: [UInt8]) {
        nodes[index].version += 1
        write(
            index, WorldName(writer: nodes[index].id, fact: fact),
            WorldEntry(version: nodes[index].version, bytes: bytes))
    }

    private mutating func write(_ index: Int, _ name: WorldName, _ entry: WorldEntry) {
        nodes[index].store[name] = entry
        nodes[index].changes.append(name)
    }

    /// Copies the gossip of `other` to `index`, and acknowledges it.
    mutating func sync(_ index: Int, from other: Int) {
        let changes = nodes[other].changes
        let from = nodes[index].seen[nodes[other].id] ?? 0
        guard from != changes.count else { return }
        nodes[index].seen[nodes[other].id] = changes.count
        for name in changes[min(from, changes.count)...] {
            guard let entry = nodes[other].store[name], entry.version > nodes[index].store[name]?.version ?? 0 else {
                continue
            }
            write(index, name, entry)
            apply(index, name, entry.bytes)
        }
        step(other, .acknowledged(nodes[index].id, version: nodes[other].version))
    }

    private mutating func apply(_ index: Int, _ name: WorldName, _ bytes: [UInt8]) {
        do throws(FormatError) {
            switch name.fact {
            case .sinks: step(index, .sinks(of: name.writer, try SinkStatus.decode(bytes)))
            case .uploads(let key): step(index, .uploads(of: name.writer, key, try UploadClaim(bytes: bytes)))
            case .holdings(let log):
                var reader = ByteReader(bytes, 0..<bytes.count)
                step(index, .peerHolds(name.writer, log, try OffsetRanges(from: &reader, limit: 16)))
            }
        } catch { fail("\(error)") }
    }

    /// Copies some of the readings of `other` to `index`.
    private mutating func copy(_ index: Int, from other: Int) {
        for log in nodes[other].held.keys.sorted() where Int.random(in: 0..<3, using: &random) > 0 {
            guard let theirs = nodes[other].held[log] else { continue }
            let missing = theirs.subtracting(nodes[index].held[log] ?? OffsetRanges())
            guard let range = missing.ranges.randomElement(using: &random) else { continue }
            let most = UInt64.random(in: 1...60, using: &random)
            let end = min(range.upperBound.rawValue, range.lowerBound.rawValue + most)
            hold(index, log, range.lowerBound..<Offset(end))
        }
    }

    func reaches(_ index: Int, _ sink: Int) -> Bool { !blocked.contains([index, sink]) }

    mutating func accept(_ sink: Int, _ request: SendRequest) {
        var has = acceptedCounts[key(sink, request.log)] ?? []
        let end = Int(request.range.upperBound.rawValue)
        if has.count < end { has += Array(repeating: 0, count: end - has.count) }
        for offset in Int(request.range.lowerBound.rawValue)..<end { has[offset] &+= 1 }
        acceptedCounts[key(sink, request.log)] = has
    }

    private mutating func finishSends(_ index: Int) {
        while let place = nodes[index].sends.firstIndex(where: { $0.at <= now }) {
            let send = nodes[index].sends.remove(at: place)
            let isAccepted = reaches(index, send.sink)
            if isAccepted { accept(send.sink, send.request) }
            upload(
                index, send.sink,
                .sendFinished(
                    send.request.id, isAccepted ? .accepted : .unavailable(reason: "unreachable", retryAfter: nil))
            )
        }
    }

    private mutating func answerDigests(_ index: Int) {
        while let place = nodes[index].digests.firstIndex(where: { $0.at <= now }) {
            let request = nodes[index].digests.remove(at: place)
            let isHeld = nodes[index].held[request.log]?.contains(request.range) ?? false
            step(index, .digested(request.log, request.range, isHeld ? digest(request.range) : nil))
        }
    }

    /// Advances the time by 50 ms, without new faults.
    mutating func advance(addsReadings: Bool) {
        now = now.advanced(by: .milliseconds(50))
        while let place = memberships.firstIndex(where: { $0.at <= now }) {
            let index = memberships.remove(at: place).node
            let others = nodes.indices.filter { $0 != index }
            let alive = others.filter { isConnected(index, $0) }.map { nodes[$0].id }
            if nodes[index].isUp { step(index, .members(alive: alive, known: others.map { nodes[$0].id })) }
        }
        while let place = restarts.firstIndex(where: { $0.at <= now }) { start(restarts.remove(at: place).node) }
        for index in nodes.indices where nodes[index].isUp {
            finishSends(index)
            answerDigests(index)
            for sink in sinks.indices {
                if let wake = nodes[index].uploadWakes[sink], wake <= now {
                    nodes[index].uploadWakes[sink] = nil
                    upload(index, sink, .tick)
                }
            }
            if let wake = nodes[index].wake, wake <= now {
                nodes[index].wake = nil
                step(index, .tick)
            }
            if addsReadings, let log = nodes[index].current, Int.random(in: 0..<10, using: &random) == 0 {
                let low = nodes[index].held[log]?.end ?? .zero
                let end = low.advanced(by: Int.random(in: 1...20, using: &random))
                for sink in sinks.indices { upload(index, sink, .extended(log.log, end: end, ready: end)) }
                hold(index, log, low..<end)
            }
            for other in nodes.indices
            where isConnected(index, other) && seesAlive(index, other) && seesAlive(other, index) {
                if Int.random(in: 0..<4, using: &random) == 0 { sync(index, from: other) }
                if Int.random(in: 0..<8, using: &random) == 0 { copy(index, from: other) }
            }
        }
    }

    /// Gossip and copies are exchanged between live members only.
    private func seesAlive(_ index: Int, _ other: Int) -> Bool {
        nodes[index].coordinator.alive.contains(nodes[other].id)
    }

    /// Begins or ends a random fault in a few of the calls.
    mutating func injectFault(partitions: Bool) {
        let victim = Int.random(in: 0..<nodes.count, using: &random)
        switch Int.random(in: 0..<600, using: &random) {
        case 0..<2 where nodes[victim].isUp && nodes.count(where: \.isUp) > 1:
            crash(victim)
            let seconds = Int.random(in: 1..<25, using: &random)
            restarts.append((now.advanced(by: .seconds(seconds)), victim))
        case 2..<6: blocked.insert([victim, Int.random(in: 0..<2, using: &random)])
        case 6..<14: blocked = []
        case 14..<16 where partitions:
            for index in groups.indices { groups[index] = Int.random(in: 0..<2, using: &random) }
            scheduleMembershipUpdates()
        case 16..<19 where partitions:
            groups = Array(repeating: 0, count: nodes.count)
            scheduleMembershipUpdates()
        default: break
        }
    }

    mutating func heal() {
        blocked = []
        groups = Array(repeating: 0, count: nodes.count)
        for index in restarts.map(\.node) { start(index) }
        restarts = []
        scheduleMembershipUpdates()
    }

    /// Pairs of log and sink for which more than one gateway uploads.
    var contested: [UploadKey] {
        var contested: [UploadKey] = []
        for log in logs.values.sorted() {
            for sink in sinks where nodes.count(where: { $0.isUp && $0.coordinator.isWorking(sink, log) }) > 1 {
                contested.append(UploadKey(sink: sink, log: log))
            }
        }
        return contested
    }

    /// Readings that a disk holds and the sink lacks. All readings if one of the gateways lacks a proof.
    func missing(_ sink: Int, _ log: LogName) -> OffsetRanges {
        var all = OffsetRanges()
        for node in nodes { all.formUnion(node.held[log] ?? OffsetRanges()) }
        for node in nodes where !(node.coordinator.proved(sinks[sink], log).contains(all)) { return all }
        let has = acceptedCounts[UploadKey(sink: sinks[sink], log: log)] ?? []
        for (offset, count) in has.enumerated() where count > 0 {
            all.remove(Offset(UInt64(offset))..<Offset(UInt64(offset) + 1))
        }
        return all
    }

    func duplicates(_ key: UploadKey) -> Int { (acceptedCounts[key] ?? []).reduce(0) { $0 + max(Int($1) - 1, 0) } }
}
