import Duties
package import Model

// Says who decides the alarms of a series, and who computes a derived one.
//
// | series | in a site | without one |
// |---|---|---|
// | of a broker that peers read too | common | common |
// | any other | common | private |
//
// The holder of a duty decides a *common* series, and its peers keep the evidence. A gateway decides its *private*
// series itself, and peers use them only as inputs. Without a site, its own series name no board, which keeps the
// stored names of their alarms. Private ones get the board on their way to a peer.
extension RuleSet {
    package func isCommon(_ series: Series) -> Bool { isCommon(SiteSeries(series)) }

    func isCommon(_ source: SiteSeries) -> Bool {
        if isSite { return true }
        guard sharesBroker, source.board == nil else { return false }
        guard source.series.device == .derived else { return isOfSharedBroker(source.series.device) }
        return derived.contains { $0.rule.name == source.series.metric && sharedDerivations[$0.duty] != nil }
    }

    /// Returns the series in the name of its alarm. Those of the board with the site's name keep the names that they
    /// had before the site.
    func subject(of source: SiteSeries) -> String {
        source.board == siteName ? source.series.description : source.description
    }

    /// Returns the duty whose holder computes a derived series; `nil` for a private one.
    func commonDuty(of rule: DutyID) -> DutyID? { isSite ? rule : sharedDerivations[rule] }

    /// Returns the duty whose holder decides an alarm; `nil` for a private one.
    ///
    /// - Parameter source: `nil` for the alarm that no series matches.
    func commonDuty(of rule: DutyID, for source: SiteSeries?) -> DutyID? {
        if isSite { return rule }
        guard let source, isCommon(source) else { return nil }
        return sharedAlarmDuty(rule, source.series.device)
    }

    /// Returns a series of this gateway's table as peers get it; `nil` if they do not.
    func forPeers(_ observation: Observation, from gateway: String) -> Observation? {
        if isCommon(observation.source) { return observation }
        return observation.origin == .peer ? nil : observation.on(gateway)
    }

    /// Returns a peer's series as alarms get it; `nil` if this gateway has a private one of that name.
    func received(_ observation: Observation, from peer: String) -> Observation? {
        if isCommon(observation.source) { return observation }
        let source = SiteSeries(observation.series)
        return exists(source) && !isCommon(source) ? nil : observation.on(peer)
    }

    /// Returns it as the table of current values has it.
    func inTable(_ observation: Observation) -> Observation { isSite ? observation : observation.on(nil) }
}

extension Observation {
    fileprivate func on(_ board: String?) -> Observation {
        var moved = self
        moved.source = SiteSeries(series, board: board)
        return moved
    }
}

extension Step {
    /// The board whose relay a rule means if several have one of that name, and its series names none.
    var defaultBoard: String? { rules.isSite ? nil : name }

    func decides(_ alarm: Alarm) -> Bool { alarm.commonDuty.map(decides) ?? (alarm.key.owner == name) }

    func decides(_ alarm: ActiveAlarm) -> Bool {
        guard alarm.key.isCommon else { return alarm.key.owner == name }
        return rules.commonDuty(of: alarm.key.duty, for: alarm.source).map(decides) ?? false
    }

    /// Returns a series as it is named after this gateway has joined or left a site.
    func inPresentScope(_ source: SiteSeries) -> SiteSeries {
        guard [nil, name].contains(source.board) else { return source }
        return SiteSeries(source.series, board: rules.isSite && !rules.isOfSite(source.series.device) ? name : nil)
    }

    /// Returns `true` if no peer can know more of the series.
    func isOfThisBoard(_ source: SiteSeries) -> Bool { source.board.map { $0 == name } ?? !rules.isCommon(source) }
}
