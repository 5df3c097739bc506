// Pure.
import Environment
import Model

/// Push gossip: news is sent at once to the members that the caller names, and in rounds to a few random members.
extension GossipState {
    /// Sends the writes of this process that the peer has not acknowledged, in one message that requests an
    /// acknowledgement.
    mutating func push(to node: NodeID, _ now: MonotonicInstant, _ directives: inout [GossipDirective]) {
        guard node != self.node, let peer = openPeer(node) else { return }
        // Writes on their way are not repeated before the acknowledgement had time to arrive. This time doubles with
        // each repetition.
        let timeout = settings.pushTimeout * (1 << min(peers[peer].pushTries, 5))
        let isWaiting = peers[peer].pushedAt.nanoseconds != .min && now < peers[peer].pushedAt.advanced(by: timeout)
        let base = max(peers[peer].acknowledged, isWaiting ? peers[peer].pushed : 0)
        guard let need = store.need(ownIndex, version: base) else { return }
        let isRepeated = !isWaiting && peers[peer].pushed > peers[peer].acknowledged
        peers[peer].pushTries = isRepeated ? peers[peer].pushTries + 1 : peers[peer].pushTries
        peers[peer].pushedAt = now
        peers[peer].pushed = need.upTo
        send([need], .wantsAck, to: node, &directives)
    }

    /// `true` if news of other members is forwarded. In small clusters each writer reaches everyone itself.
    var forwardsNews: Bool { alive.count > 2 * settings.fanOut + 2 }

    /// Schedules a stream's entries above `version` for some rounds.
    mutating func spread(_ index: Int, above version: UInt64, now: MonotonicInstant) {
        guard !alive.isEmpty else { return }
        let isOurs = store.writers[index].id.node == node
        let usual = isOurs ? memberCountBits + 1 : max(1, memberCountBits - 2)
        let window = settings.spreadEvery * (2 * usual)
        // With news of many streams, rounds lag behind and deliver everything many times. Exchanges deliver it once.
        let rounds = isOurs || newsCount < GossipLimits.highNewsCount ? usual : 1
        let record = store.writers[index]
        let isNew = record.roundsLeft == 0
        if isNew {
            if newsCount == 0 { nextSpread = max(nextSpread, now.advanced(by: settings.spreadEvery)) }
            newsCount += 1
        }
        let isOld = isNew || now > record.newsSince.advanced(by: window)
        store.updateWriter(index) {
            $0.roundsLeft = rounds
            if isOld {
                $0.newsAbove = version
                $0.newsSince = now
            }
        }
    }

    /// Stops spreading the news of many streams when another member has all of it: the remaining rounds would take
    /// minutes and bring nothing new.
    mutating func dropNews() {
        for index in store.writers.indices where store.writers[index].roundsLeft > 0 {
            store.updateWriter(index) { $0.roundsLeft = 0 }
        }
        newsCount = 0
    }

    /// Stops spreading the writes of this process once all members have them. Each further round would only wake it.
    mutating func endAcknowledgedRounds() {
        guard newsCount > 0, store.writers[ownIndex].roundsLeft > 0,
            alive.allSatisfy({ acknowledged(by: $0) >= version })
        else { return }
        store.updateWriter(ownIndex) { $0.roundsLeft = 0 }
        newsCount -= 1
    }

    /// Sends one datagram with the news to a few random members.
    mutating func spreadRound(
        _ now: MonotonicInstant, _ random: inout some RandomNumberGenerator, _ directives: inout [GossipDirective]
    ) {
        nextSpread = now.advanced(by: settings.spreadEvery)
        var sections: [UInt8] = []
        var isOursAlone = true
        var hasOurs = false
        let room = GossipLimits.datagramBytes - GossipWire.messageHeaderBytes
        let count = store.writers.count
        let first = Int.random(in: 0..<max(count, 1), using: &random)
        var unseen = newsCount
        var misfits = 0
        for offset in 0..<count where unseen > 0 && misfits < GossipLimits.maxSkippedStreams {
            let index = (first + offset) % count
            guard store.writers[index].roundsLeft > 0 else { continue }
            unseen -= 1
            let record = store.writers[index]
            var left = record.roundsLeft
            let need = StateStore.Need(index: index, from: record.newsAbove, upTo: record.version)
            if let (bytes, _) = store.section(need, room: room - sections.count, mayCut: false) {
                sections += bytes
                left -= 1
                let isOurs = record.id == own
                isOursAlone = isOursAlone && isOurs
                hasOurs = hasOurs || isOurs
            } else if sections.isEmpty {
                // Entries that do not fit into a datagram are left to pushes and exchanges.
                left = 0
            } else {
                misfits += 1
            }
            store.updateWriter(index) { $0.roundsLeft = left }
            if left == 0 { newsCount -= 1 }
        }
        guard !sections.isEmpty else { return }
        let message = GossipWire.delta(run, hasOurs ? .wantsAck : [], sections: sections)
        for node in chosen(&random) where !(isOursAlone && hasNews(node, now)) {
            directives.append(.datagram(message, to: node))
        }
    }

    /// Some random members, each at most once.
    private func chosen(_ random: inout some RandomNumberGenerator) -> [NodeID] {
        var nodes = alive
        let count = min(settings.fanOut, nodes.count)
        for index in 0..<count {
            nodes.swapAt(index, Int.random(in: index..<nodes.count, using: &random))
        }
        return Array(nodes[..<count])
    }

    /// `true` if the member has all writes of this process, or was just sent them.
    private func hasNews(_ node: NodeID, _ now: MonotonicInstant) -> Bool {
        let (peer, isThere) = findPeer(node)
        guard isThere else { return false }
        let isFresh =
            peers[peer].pushedAt.nanoseconds != .min
            && now < peers[peer].pushedAt.advanced(by: settings.pushTimeout)
        return max(peers[peer].acknowledged, isFresh ? peers[peer].pushed : 0) >= version
    }
}
