package import Catalogue
package import Duties
package import Model

/// The rules of one gateway, with their duties.
package struct RuleSet: Sendable {
    package struct Alarm: Hashable, Sendable {
        let duty: DutyID
        var rule: AlarmRule

        package init(_ rule: AlarmRule, duty: DutyID) {
            self.rule = rule
            self.duty = duty
        }
    }

    package struct Notifier: Hashable, Sendable {
        let name: String
        let duty: DutyID
        /// How long a fault must last before it is notified; `nil` if this notifier gets no faults.
        package var faultDelay: Duration?
        package var policy: NotifierPolicy

        package init(
            _ name: String, duty: DutyID, faultDelay: Duration? = nil, policy: NotifierPolicy = NotifierPolicy()
        ) {
            self.policy = policy
            self.name = name
            self.duty = duty
            self.faultDelay = faultDelay
        }
    }

    /// How a gateway reaches a device.
    package enum Route: Hashable, Sendable {
        case broker(String)
        case direct
        case unknown
    }

    /// `true` in a site. See `RuleSet+Scope.swift` for this and the next four.
    package var isSite = true
    /// `true` without a site, if a peer has ever read one of this gateway's brokers.
    package var sharesBroker: Bool = false
    package var isOfSharedBroker: @Sendable (DeviceID) -> Bool = { _ in false }
    /// The duties for the series of such brokers, by those of their rules.
    package var sharedDerivations: [DutyID: DutyID] = [:]
    package var sharedAlarmDuty: @Sendable (_ rule: DutyID, DeviceID) -> DutyID? = { _, _ in nil }
    package var alarms: [Alarm] = []
    package var derived: [(duty: DutyID, rule: DerivedSeries)] = []
    package var notifiers: [Notifier] = []
    /// Those that only other boards of the site have.
    private(set) var notifiersOfPeers: [Notifier] = []
    package var controls: [ControlRule] = []
    /// The devices of this gateway that have the verbs on and off.
    package var relays: [Relay] = []
    /// The name in notifications; `nil` for that of the gateway.
    package var siteName: String?
    /// Returns `false` for the series of a device that was removed, whose silence is no alarm.
    package var exists: @Sendable (SiteSeries) -> Bool = { _ in true }
    /// Returns `true` for a device of this gateway whose series belong to the site, and not to this board.
    package var isOfSite: @Sendable (DeviceID) -> Bool = { _ in true }
    package var route: @Sendable (_ device: String) -> Route = { _ in .unknown }
    /// Returns the id of the zigbee2mqtt bridge that forwards the messages of a device; `nil` if there is none.
    package var bridge: @Sendable (_ device: String) -> String? = { _ in nil }
    /// Returns `true` if the sensor of a series can answer a question.
    package var canAsk: @Sendable (Series) -> Bool = { _ in false }
    /// `true` if the last processes have crashed. Waits after each start could then keep a relay on for ever.
    package var isInCrashLoop: Bool = false
    /// See ``Adjustment/digest(of:)``.
    package var adjustmentDigest: UInt64 = 0
    private(set) var catalogue = Catalogue(gateway: "")

    package init() {}

    /// `true` if it only passes its readings to the rules of peers.
    var isIdle: Bool { !isSite && alarms.isEmpty && derived.isEmpty && notifiers.isEmpty && relays.isEmpty }

    /// Sets the catalogue, and makes the alarms follow its retirements. An alarm that switches a device keeps a retired
    /// sensor, as it may have been added after the retirement.
    package mutating func adopt(_ catalogue: Catalogue) {
        self.catalogue = catalogue
        for place in alarms.indices where !alarms[place].rule.switchesDevice {
            alarms[place].rule.retirements = catalogue.retirements
        }
    }

    package static func duty(ofSiteNotifier name: String) -> Duty { Duty("notify \(name)") }

    /// - Parameter defaults: The ones for an alarm that has found no notifier in its own file.
    package mutating func adopt(notifiersOfPeers names: [String], defaults: [String]) {
        guard isSite else { return }
        notifiersOfPeers = names.filter { name in !notifiers.contains { $0.name == name } }.map {
            Notifier($0, duty: Self.duty(ofSiteNotifier: $0).id)
        }
        for place in alarms.indices where alarms[place].rule.lacksNotifier {
            let rule = alarms[place].rule
            alarms[place].rule.notify += defaults.filter { !rule.notify.contains($0) && !rule.escalation.contains($0) }
        }
    }

    func traits(of source: SiteSeries) -> SeriesTraits { catalogue.traits(of: source.series, on: source.board) }

    func states(of source: SiteSeries) -> StateNames { catalogue.states(of: source.series, on: source.board) }

    func meaning(of source: SiteSeries) -> SeriesMeaning {
        catalogue.meaning(of: source.series, on: source.board).meaning
    }

    /// The keys of shared state that the rules read, each as `BUCKET/KEY`.
    package var stateKeys: [String] {
        controls.flatMap(\.stateKeys) + alarms.flatMap(\.rule.limitKeys) + comparisons.compactMap(\.threshold.key)
    }

    var comparisons: [Comparison] {
        relays.flatMap(\.protections.comparisons) + alarms.flatMap { $0.rule.when + $0.rule.unless }
    }

    /// The series that have taken the place of others in controls, `requires` and derived series, as by a renaming.
    func replacedInputs(after earlier: RuleSet) -> [(old: String, new: String)] {
        var pairs: [(old: String?, new: String?)] = controls.map { rule in
            let old =
                earlier.controls.first { $0.name == rule.name } ?? earlier.controls.first { $0.devices == rule.devices }
            return (old?.series, rule.series)
        }
        for relay in relays {
            let old = relay.place(among: earlier.relays).map { earlier.relays[$0].protections.requirements }
            pairs += zip(old ?? [], relay.protections.requirements).map { ($0.series, $1.series) }
        }
        for (duty, rule) in derived {
            pairs += zip(earlier.derived.first { $0.duty == duty }?.rule.inputs ?? [], rule.inputs).map { ($0, $1) }
        }
        return pairs.compactMap { old, new in
            guard let old, let new, old != new else { return nil }
            return (old, new)
        }
    }

    mutating func readLimits(from setpoints: [String: String], after earlier: RuleSet) {
        for (place, alarm) in alarms.enumerated() where !alarm.rule.limitKeys.isEmpty {
            alarms[place].rule.readLimits(from: setpoints, after: earlier.alarms.first { $0.duty == alarm.duty }?.rule)
        }
    }

    /// Returns for how long a run may stay in this phase; `nil` if its control has no such limit.
    func limit(of phase: ControlPhase) -> Duration? {
        let rule = controls.first { $0.name == phase.control }
        switch phase.state {
        case .running: return rule?.longestRun
        case .resting: return rule?.rest
        case .interrupted: return nil
        }
    }

    /// Returns the notifier with this duty; `nil` if this gateway does not have it.
    func notifier(_ duty: DutyID) -> Notifier? { notifiers.first { $0.duty == duty } }

    func duties(ofNotifiers names: [String]) -> [DutyID] {
        (notifiers + notifiersOfPeers).filter { names.contains($0.name) }.map(\.duty)
    }
}
