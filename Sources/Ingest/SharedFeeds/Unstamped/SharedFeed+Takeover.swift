// Pure.
import Environment
import Model

/// Remembered messages that this gateway processes after all.
extension SharedFeed {
    /// Processes the remembered messages that belong to this gateway by now.
    mutating func review(_ out: inout [SharedFeedDirective]) {
        needsReview = false
        ownersRevision += 1
        guard unstamped.memory.count > 0 else { return }
        let taken = claimFromStandby { $0.verdict($1.route, $1.topic, keptAt: $1.keptAt) == .process ? .take : .leave }
        counts.takenOver += UInt64(taken.count)
        accept(taken, &out)
    }

    /// Processes messages that nobody has reported for a long time: their owner never received them, or hangs.
    mutating func expire(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        guard let oldest = unstamped.memory.oldest, oldest.arrival.advanced(by: settings.takeoverAge) <= now,
            unstamped.nextExpiry.map({ $0 <= now }) ?? true
        else { return }
        unstamped.nextExpiry = nil
        switch phase {
        case .joining: return
        case .disconnected:
            let old = unstamped.memory.removeOldest {
                $0.arrival.advanced(by: settings.takeoverAge) <= now ? .take : .stop
            }
            counts.dropped += UInt64(old.count)
        case .serving:
            guard isConfirmed else { return }
            let old = claimFromStandby { feed, message in
                let age = message.arrival.duration(to: now)
                if age < feed.settings.takeoverAge { return .stop }
                let pause = feed.settings.rankStep * (feed.rank(message) - 1)
                return age >= feed.settings.takeoverAge + pause ? .take : .leave
            }
            counts.rescued += UInt64(old.count)
            if !old.isEmpty {
                unstamped.rescues = (isRescuing(now: now) ? unstamped.rescues?.lowerBound ?? now : now)...now
            }
            accept(old, &out)
            // Further messages are checked together, but long before the next in rank would process them.
            unstamped.nextExpiry = now.advanced(by: settings.rankStep / 10)
        }
    }

    /// `true` if a message was rescued lately: Tasmota's sensors send every five minutes.
    func isRescuing(now: MonotonicInstant) -> Bool {
        unstamped.rescues.map { $0.upperBound.duration(to: now) <= .seconds(360) } ?? false
    }

    /// Processes the messages of owners whose reports are overdue, as no other gateway may have them. The latest
    /// messages of the other owners are about to be reported.
    mutating func processOverdue(now: MonotonicInstant, _ out: inout [SharedFeedDirective]) {
        // A gateway that has just returned may only lack the reports.
        guard isConfirmed else { return }
        var overdue: Set<NodeID?> = []
        let taken = claimFromStandby { feed, message in
            let owner = feed.owner(message.route, message.topic)
            if message.arrival.duration(to: now) >= feed.settings.overdueAge { overdue.insert(owner) }
            return overdue.contains(owner) ? .take : .leave
        }
        counts.takenOver += UInt64(taken.count)
        accept(taken, &out)
    }

    mutating func claimFromStandby(
        _ choose: (Self, SharedMessage) -> StandbyMemory.Choice
    ) -> [SharedMessage] {
        var memory = StandbyMemory()
        swap(&memory, &self.unstamped.memory)
        defer { swap(&memory, &self.unstamped.memory) }
        return memory.removeOldest { choose(self, $0) }
    }

    private mutating func accept(
        _ messages: [SharedMessage], _ out: inout [SharedFeedDirective]
    ) {
        var rest = messages[...]
        while !rest.isEmpty {
            let part = Array(rest.prefix(SharedFeedLimits.takenAtOnce))
            rest = rest.dropFirst(part.count)
            out.append(.process(begin(part.map(\.report)), part))
        }
    }
}
