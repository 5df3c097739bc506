// Pure.
package import Environment

extension SharedFeed {
    /// The time of the next tick; `nil` if only an event can change anything.
    package var wake: MonotonicInstant? {
        var next: MonotonicInstant?
        /// Ignores times up to the last step, which has handled them.
        func want(_ moment: MonotonicInstant?) {
            guard let moment, steppedAt.map({ $0 < moment }) ?? true else { return }
            next = next.orEarlier(moment)
        }
        if !isDiscoveryComplete {
            want(startedAt?.advanced(by: settings.discoveryTimeout))
            want(firstPeerAt?.advanced(by: settings.announcementTimeout))
        }
        want(lostAt?.advanced(by: settings.linger))
        switch phase {
        case .disconnected: break
        case .joining(let since):
            want(queuedAt?.advanced(by: settings.handOverOverlap))
            want(announcementDelayedUntil)
            want(since.advanced(by: settings.discoveryTimeout))
            if !present.isEmpty { want(askedAt?.advanced(by: settings.askEvery)) }
        case .serving(let since):
            if !isCurrent { want(queuedAt?.advanced(by: settings.handOverOverlap)) }
            if !isConfirmed {
                want(since.advanced(by: settings.activationDelay))
                want(since.advanced(by: settings.handOverTimeout))
            }
        }
        if peers.contains(where: { getsReports($0) && $0.next < reportsEnd })
            || listeners.contains(where: { $0.next < reportsEnd })
        {
            want(lastReportAt?.advanced(by: settings.reportEvery))
        }
        if deferredRoutes != nil, undecidedRoutes.isEmpty { want(steppedAt?.advanced(by: .nanoseconds(1))) }
        want(claims.first?.deadline)
        for peer in peers {
            want(peer.pausedUntil)
            want(peer.releases.first?.deadline)
        }
        if let oldest = memory.oldest {
            want(nextExpiry)
            want(oldest.arrival.advanced(by: settings.takeoverAge))
        }
        return next
    }

    package var status: SharedFeedStatus {
        // Single rescues are normal after a new subscription.
        let isLasting = rescues.map { $0.lowerBound.duration(to: $0.upperBound) >= .seconds(60) } ?? false
        return SharedFeedStatus(
            stage: stage, presentPeers: peers.map(\.node).filter(isPresent), readingPeers: readingPeers,
            waiting: memory.count, counts: counts,
            legacyPeers: peers.filter { $0.entry.routes == nil && readsSameRoutes($0) }.map(\.node),
            isRescuing: isLasting && steppedAt.map(isRescuing) ?? false)
    }

    var stage: SharedFeedStatus.Stage {
        switch phase {
        case .disconnected: .away
        case .joining: isDiscoveryComplete ? .listens : .waits
        case .serving: isConfirmed ? .reads : .waits
        }
    }
}
