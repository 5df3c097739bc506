/// A survivor does with a topic what its last owner did.
extension World {
    /// The longest handover of a route, and the longest commit window.
    private static let handoverTime: Int64 = 25 * SimulatedTime.second

    /// A gateway with an unwritable card processes no message that a peer with a sound one could store.
    func checkUnwritableOwners(_ site: SharedSite) {
        // A peer whose disk is slow gets help from any gateway.
        guard ![.slowDisk, .hungDisk].contains(where: scenario.faults.contains) else { return }
        for copy in site.copies where failures.isEmpty {
            let message = site.messages[copy.message]
            let span = message.publishedAt - Self.handoverTime...copy.admittedAt
            guard let since = copy.unwritableSince, since <= span.lowerBound,
                message.topic.hasPrefix(SiteFile.commonPrefix), !site.record.isDisturbed(in: span),
                let peer = gateways.first(where: { couldStore($0.index, throughout: span, site) }),
                site.record.receipts[copy.message].contains(where: { $0.gateway == peer.index })
            else { continue }
            fail(
                .storingGatewayReads, nil,
                describe(copy.message, of: 1, [copy], site) + ", although gateway \(peer.index) could store it")
        }
    }

    private func couldStore(_ gateway: Int, throughout span: ClosedRange<Int64>, _ site: SharedSite) -> Bool {
        let record = site.record
        return record.firstUnwritableAt[gateway] ?? .max > span.upperBound + Self.handoverTime
            && record.wasReading(gateway, at: span.lowerBound) && record.wasConnected(gateway, throughout: span)
            && !record.routeChanges.contains { span.contains($0.at) }
    }

    /// A message that every gateway drops has the value of the last one that any has stored under the same name.
    func checkDeadbands(_ copies: [[SharedSite.Copy]], _ site: SharedSite) {
        var newest: [String: Int] = [:]
        for (number, message) in site.messages.enumerated()
        where message.topic.hasPrefix(SiteFile.commonPrefix) && !copies[number].isEmpty && failures.isEmpty {
            guard copies[number].allSatisfy(\.isWithinDeadband) else {
                newest[message.topic] = number
                continue
            }
            // A gateway cannot know of a message that the broker has dropped for it alone.
            guard let last = newest[message.topic], site.messages[last].level != message.level,
                let copy = copies[number].first, mustKnow(of: last, before: copy, site),
                copies[last].contains(where: { $0.device == copy.device })
            else { continue }
            fail(
                .deadbandIsOfSite, nil,
                describe(number, of: 1, [copy], site) + ", but within a deadband, although #\(last) had another value")
        }
    }

    private func mustKnow(of message: Int, before copy: SharedSite.Copy, _ site: SharedSite) -> Bool {
        let published = site.messages[message].publishedAt
        return !site.record.wasConnected(copy.gateway, throughout: published...copy.admittedAt)
            || site.record.receipts[message].contains { $0.gateway == copy.gateway && $0.at <= copy.admittedAt }
    }
}
