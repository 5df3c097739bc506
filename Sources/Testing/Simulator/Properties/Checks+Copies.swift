import GatewayCore
import LogFormat
import Model
import RingLog

/// Readings that one commit of their own gateway has made durable.
struct OwnCommit {
    let book: ReferenceLog
    let offsets: ClosedRange<Int>
    let storedAt: Int64
}

/// A submission whose source waits for its acknowledgement.
struct OpenTicket {
    let ticket: Ticket
    let since: Int64
    /// The offsets that its readings got in the gateway's current log.
    var offsets: Range<Offset>
}

// How long readings wait for their copies and their acknowledgement while they flow, and that no copy is missing once
// the site is repaired.
extension World {
    /// The promised 2 s, and the commits of sound cards.
    static let copyTime: Int64 = 2500 * SimulatedTime.millisecond
    /// The time in which the next gateway replaces one that does not store.
    private static let replacementTime: Int64 = 15 * SimulatedTime.second
    /// The longest wait of a source whose own board is sound, whatever peers, network and sinks do.
    private static let longestAcknowledgement: Int64 = 45 * SimulatedTime.second
    /// Limit for back-fill, at half a megabyte per second and with rings of one or two megabytes.
    static let backfillTime: Int64 = 600 * SimulatedTime.second

    /// A ring that rejects new readings may refuse copies at any time, and a clone cannot store its original's log.
    private var canSoundCardsStore: Bool {
        gateways.count > 1 && scenario.retention != .rejectNew && !scenario.faults.contains(.clonedCard)
    }

    // MARK: While readings flow

    func checkDeadlines() {
        noteTroubles()
        checkFresh(&reference.freshChecked, after: Self.copyTime, includesReplacements: false)
        let late = Self.copyTime + Self.replacementTime * Int64(gateways.count - scenario.replicas)
        if scenario.replicas < gateways.count {
            checkFresh(&reference.replacementsChecked, after: late, includesReplacements: true)
        }
        for gateway in gateways { checkOpenTickets(of: gateway) }
    }

    /// Checks the commits from `next` on whose time is over.
    private func checkFresh(_ next: inout Int, after limit: Int64, includesReplacements: Bool) {
        while canSoundCardsStore, next < reference.fresh.count, reference.fresh[next].storedAt + limit < time {
            let fresh = reference.fresh[next]
            next += 1
            let sound = soundGateways(in: fresh.storedAt...time)
            let owner = gateways[fresh.book.owner]
            guard sound & owner.bit != 0 else { continue }
            // The others may be among the holders until they are replaced.
            let others = includesReplacements ? 0 : gateways.count - sound.nonzeroBitCount
            let wanted = min(holders - others, sound.nonzeroBitCount)
            for offset in fresh.offsets {
                guard let fate = fresh.book.readings[offset], fate.everOnDisks.nonzeroBitCount < wanted,
                    !isAtRequiredSinks(fate)
                else { continue }
                return fail(
                    .copiesInTime, owner,
                    "\(Key(fresh.book.log, UInt64(offset))) of \(SimulatedTime.text(fresh.storedAt)) has been on disks "
                        + "\(String(fate.everOnDisks, radix: 2)), sound are \(String(sound, radix: 2))")
            }
        }
    }

    /// The number of gateways that should hold each log. A wiped card may return under a new id, which can make a site
    /// of five look like one of more.
    private var holders: Int {
        gateways.contains(where: \.history.wasRolledBack) ? min(scenario.replicas, 3) : scenario.replicas
    }

    private func isAtRequiredSinks(_ fate: ReadingState) -> Bool {
        requiredSinks != 0 && (fate.sinks & requiredSinks == requiredSinks || fate.flags.contains(.poison))
    }

    private func checkOpenTickets(of gateway: SimulatedGateway) {
        guard let open = gateway.openTickets.first, time - open.since > Self.copyTime else { return }
        let isSiteSound = canSoundCardsStore && soundGateways(in: open.since...time).nonzeroBitCount == gateways.count
        let since = time - Self.longestAcknowledgement
        guard isSiteSound || open.since < since && !gateway.troubles.overlaps(since...time) else { return }
        fail(.acknowledgedInTime, gateway, "a source waits since \(SimulatedTime.text(open.since))")
    }

    /// Fails if readings are acknowledged with fewer disks than `acks` although enough could store them.
    func checkDisks(of ticket: Ticket, at gateway: SimulatedGateway) {
        guard let place = gateway.openTickets.firstIndex(where: { $0.ticket == ticket }) else { return }
        let open = gateway.openTickets.remove(at: place)
        guard scenario.acks > 1, canSoundCardsStore, let book = gateway.currentLog.flatMap(reference.logHistory)
        else { return }
        let sound = soundGateways(in: open.since...time)
        guard sound & gateway.bit != 0 else { return }
        let wanted = min(scenario.acks, scenario.replicas, sound.nonzeroBitCount)
        for offset in open.offsets.lowerBound.rawValue..<open.offsets.upperBound.rawValue {
            guard let fate = book.state(offset), fate.everOnDisks.nonzeroBitCount < wanted, !isAtRequiredSinks(fate)
            else { continue }
            return fail(.acknowledgedOnDisks, gateway, "\(Key(book.log, offset)) is acknowledged on one disk")
        }
    }

    // MARK: After the repairs

    /// `true` if every reading that a required sink lacks is on min(K, N) disks.
    var isCopied: Bool {
        guard isCalm else { return false }
        for gateway in gateways { noteHoldings(gateway) }
        return firstUncopied == nil
    }

    /// `true` if the sources are silent and all processes idle.
    private var isCalm: Bool {
        isSiteAtRest
            && present.allSatisfy { gateway in
                (gateway.process?.core.isQuiet ?? false) && gateway.sources.allSatisfy(\.isDone)
            }
    }

    /// The smallest number that any gateway wants, as not all may know of one that came back under a new id.
    private var copiesWanted: Int { present.map { copiesWanted(by: $0) }.min() ?? 0 }

    private var firstUncopied: Key? {
        // If no sink is required, no reading is pending.
        guard requiredSinks != 0 else { return nil }
        let wanted = copiesWanted
        let horizons = present.map { (gateway: $0, horizon: backfillHorizon(of: $0)) }
        for book in reference.logs {
            // Of logs that it wrote itself, a ring restores only damaged readings. An old image may have made them
            // shorter, and so may a card that has lied about its last syncs.
            let writers = present.filter {
                ($0.history.wasRolledBack || $0.history.hasIgnoredSyncs) && $0.ownLogs.contains(book.log)
            }
            for (offset, fate) in book.readings.enumerated() {
                guard let fate, fate.disks != 0, fate.disks.nonzeroBitCount < wanted, !isAtRequiredSinks(fate) else {
                    continue
                }
                let full = horizons.reduce(0) { fate.storedAt <= $1.horizon ? $0 | $1.gateway.bit : $0 }
                let shortened = writers.filter { $0.history.wasRolledBack || isPastEnd(offset, of: book.log, at: $0) }
                let excused = shortened.reduce(full | fate.evictedFrom) { $0 | $1.bit } & ~fate.disks
                if fate.disks.nonzeroBitCount < wanted - excused.nonzeroBitCount {
                    return Key(book.log, UInt64(offset))
                }
            }
        }
        return nil
    }

    private func isPastEnd(_ offset: Int, of log: LogID, at gateway: SimulatedGateway) -> Bool {
        gateway.process?.core.ring.logs.contains { $0.log == log && $0.end.rawValue <= offset } ?? false
    }

    func checkCopied() {
        guard failures.isEmpty else { return }
        for gateway in gateways { noteHoldings(gateway) }
        guard let key = firstUncopied else { return }
        let disks = reference.state(key).map { String($0.disks, radix: 2) } ?? ""
        fail(.fullyReplicated, present.first, "\(key) is on disks \(disks), wanted are \(copiesWanted)")
    }
}
