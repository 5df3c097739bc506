// Pure.
package import Environment
import Model

extension GossipState {
    /// Processes one event and returns the actions to perform.
    package mutating func step(
        _ event: GossipEvent, now: MonotonicInstant, using random: inout some RandomNumberGenerator
    ) -> [GossipDirective] {
        var directives: [GossipDirective] = []
        switch event {
        case .tick: break
        case .piggyback(let bytes, let peer): receive(bytes, from: peer, now, &directives)
        case .datagram(let bytes, let peer): receive(bytes, from: peer, isFrame: false, now, &directives)
        case .frame(let bytes, let peer): receive(bytes, from: peer, isFrame: true, now, &directives)
        case .unreachable(let peer): removePeer(peer)
        case .members(let alive, let known): addMembers(alive, known, now, &directives)
        case .push(let targets): for target in targets { push(to: target, now, &directives) }
        }
        if let wakeAt, wakeAt <= now { self.wakeAt = nil }
        endAcknowledgedRounds()
        if newsCount > 0, nextSpread <= now { spreadRound(now, &random, &directives) }
        store.collect(now: now)
        if let nextStranger, nextStranger <= now { removeUnknownWriters(now, &directives) }
        scheduleWake(now, &directives)
        return directives
    }

    /// Requests a wake-up for the next deadline, if it has changed.
    mutating func scheduleWake(_ now: MonotonicInstant, _ directives: inout [GossipDirective]) {
        var next = store.nextCollection
        if newsCount > 0 { next = min(next ?? nextSpread, max(nextSpread, now)) }
        if let nextStranger { next = min(next ?? nextStranger, nextStranger) }
        guard let next else { return }
        if let wakeAt, wakeAt <= next { return }
        wakeAt = next
        directives.append(.wake(at: next))
    }

    private mutating func removePeer(_ node: NodeID) {
        let (index, isThere) = findPeer(node)
        guard isThere else { return }
        peers[index].inFlightUntil = nil
        peers[index].pushed = 0
    }

    private mutating func receive(
        _ bytes: [UInt8], from sender: NodeID, isFrame: Bool, _ now: MonotonicInstant,
        _ directives: inout [GossipDirective]
    ) {
        let message: GossipMessage
        do {
            message = try GossipWire.decode(bytes)
        } catch {
            statistics.malformed += 1
            return
        }
        switch message {
        case .summary(let life, let buckets):
            guard let peer = peerIndex(sender, life) else { return reportNewerLife(sender, &directives) }
            answer(summary: buckets, peer, now, &directives)
        case .page(let life, let tags, let lines):
            guard let peer = peerIndex(sender, life) else { return reportNewerLife(sender, &directives) }
            acknowledge(peer, lines)
            answer(page: lines, tags, peer, now, &directives)
        case .wants(let life, let lines):
            guard let peer = peerIndex(sender, life) else { return }
            acknowledge(peer, lines)
            peers[peer].inFlightUntil = nil
            answer(wants: lines, peer, &directives)
        case .liveEntries(let life, let listings):
            guard peerIndex(sender, life) != nil else { return }
            applyListings(listings, &directives)
        case .delta(let life, let flags, let sections):
            applyDelta(sections, flags, life, from: sender, isFrame: isFrame, now, &directives)
        case .ack(let life, let of, let version):
            guard let peer = peerIndex(sender, life), of.start == run.start else { return }
            acknowledge(peer, of == run ? [StreamVersion(writer: own, version: version)] : [])
        }
    }

    /// Answers a message from an earlier run of a node than the newest known one. Unless the message was late, the node
    /// must raise its incarnation.
    private func reportNewerLife(_ node: NodeID, _ directives: inout [GossipDirective]) {
        let (peer, isThere) = findPeer(node)
        guard isThere, let later = peers[peer].run else { return }
        let record = WriterRecord(id: WriterID(node: node, run: later), now: MonotonicInstant(nanoseconds: 0))
        let section = GossipWire.sectionHeader(record, from: 0, through: 0, count: 0)
        directives.append(.datagram(GossipWire.delta(run, [], sections: section), to: node))
    }

    private mutating func applyDelta(
        _ sections: [StateSection], _ flags: DeltaFlags, _ life: RunID, from sender: NodeID, isFrame: Bool,
        _ now: MonotonicInstant, _ directives: inout [GossipDirective]
    ) {
        var isNews = false
        var missed: [StreamVersion] = []
        for section in sections {
            guard let index = admit(section.writer, now, &directives) else { continue }
            let gaps = statistics.gaps
            if merge(section, into: index, isFrame: isFrame, now, &directives) { isNews = true }
            let isBehind = statistics.gaps > gaps && section.writer.node == sender
            if isBehind { missed.append(store.writers[index].streamVersion) }
        }
        guard let peer = peerIndex(sender, life) else { return }
        if flags.contains(.wantsAck), !flags.contains(.answers), !missed.isEmpty {
            // An earlier delta was lost or is late, and the sender would not repeat it for a while.
            directives.append(.datagram(GossipWire.encode(.wants(self.run, missed)), to: sender))
        } else if flags.contains(.wantsAck) {
            let (index, isThere) = store.find(WriterID(node: sender, run: life))
            let version = isThere ? store.writers[index].version : 0
            let ack = GossipMessage.ack(self.run, of: life, version: version)
            directives.append(.datagram(GossipWire.encode(ack), to: sender))
        }
        guard flags.contains(.answers) else { return }
        peers[peer].inFlightUntil = nil
        guard isNews else { return }
        peers[peer].fruitless = 0
        if flags.contains(.hasMore) { exchange(with: peer, now, &directives) }
    }

    /// Removes entries that peers do not list.
    private mutating func applyListings(_ listings: [StateListing], _ directives: inout [GossipDirective]) {
        for listing in listings {
            let (index, isThere) = store.find(listing.writer)
            guard isThere, listing.writer != own else { continue }
            for place in store.removeMissing(listing, index) { directives.append(changed(place, listing.writer.node)) }
        }
    }

    /// Returns `true` if the section contained news.
    private mutating func merge(
        _ section: StateSection, into index: Int, isFrame: Bool, _ now: MonotonicInstant,
        _ directives: inout [GossipDirective]
    ) -> Bool {
        let before = store.writers[index].version
        if section.writer == own { return false }
        let merge = store.merge(section, into: index, now: now)
        if merge.isGap { statistics.gaps += 1 }
        if merge.isRefused { statistics.refused += 1 }
        for place in merge.changes { directives.append(changed(place, section.writer.node)) }
        guard merge.isNews else { return false }
        statistics.received += UInt64(merge.changes.count)
        if !isFrame, forwardsNews { spread(index, above: before, now: now) }
        return true
    }

    func changed(_ place: EntryKey, _ writer: NodeID) -> GossipDirective {
        .changed(StateName(KeySpaceName(place.space), place.key), writer: writer)
    }
}
