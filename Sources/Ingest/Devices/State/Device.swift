package import Catalogue
package import Environment
package import Model

/// The actor that owns one ``DeviceState``. A batch costs one hop. No method suspends while it changes the state.
package actor Device {
    package nonisolated let id: DeviceID
    private let budget: SeriesBudget
    private let report: @Sendable ([SourceReport]) -> Void
    private let crashGuard: (any CrashGuard)?
    private let retainedMemory: (any RetainedMemory)?
    private let probeMemory: (any ProbeMemory)?
    private var state: DeviceState

    /// - Parameter report: Must not block.
    package init(
        id: DeviceID, policy: DevicePolicy = DevicePolicy(), series budget: SeriesBudget = SeriesBudget(),
        pressure: RingPressure = RingPressure(), createdAt now: MonotonicInstant, crashGuard: (any CrashGuard)? = nil,
        retainedMemory: (any RetainedMemory)? = nil, probeMemory: (any ProbeMemory)? = nil,
        layouts: (any LayoutMemory)? = nil,
        report: @escaping @Sendable ([SourceReport]) -> Void = { _ in }
    ) {
        self.retainedMemory = retainedMemory
        self.probeMemory = probeMemory
        self.report = report
        self.id = id
        self.crashGuard = crashGuard
        self.budget = budget
        state = DeviceState(
            id: id, policy: policy, series: budget, pressure: pressure, createdAt: now, layouts: layouts)
    }

    deinit {
        budget.release(state.seriesCount)
    }

    /// See ``DeviceState/adopt(_:now:)``.
    package func adopt(_ policy: DevicePolicy, now: MonotonicInstant) { state.adopt(policy, now: now) }

    /// See ``DeviceState/process(_:now:crashGuard:stored:memory:probeMemory:)``.
    ///
    /// - Parameter stored: Returns the readings for ``DeviceState/recall(_:for:)``. They are seldom needed.
    package func process(
        _ messages: [RoutedMessage], now: MonotonicInstant,
        stored: @Sendable (DeviceID) async -> StoredDevice = { _ in StoredDevice() }
    ) async -> DeviceOutcome {
        let newest = state.needsStoredReadings(for: messages) ? await recall(for: messages, stored) : nil
        return reported(
            state.process(
                messages, now: now, crashGuard: crashGuard, stored: newest, memory: retainedMemory,
                probeMemory: probeMemory))
    }

    /// Gives the state what it must recall. Returns the readings with which the messages must be compared, if any.
    private func recall(for messages: [RoutedMessage], _ stored: @Sendable (DeviceID) async -> StoredDevice) async
        -> [Reading]?
    {
        if state.needsRecall(for: messages) { await probeMemory?.load() }
        let device = await stored(id)
        return state.prepare(for: messages, with: device)
    }

    /// See ``DeviceState/process(samples:now:)``.
    package func process(samples: [Sample], now: MonotonicInstant) -> DeviceOutcome {
        reported(state.process(samples: samples, now: now))
    }

    /// See ``DeviceState/confirm(_:)``.
    package func confirm(_ sample: Sample) {
        if let confirmation = state.confirm(sample) { report([confirmation]) }
    }

    /// See ``DeviceState/lastSample(of:stored:)``.
    package func lastSample(of metric: String, stored: [Reading]) -> Sample? {
        state.lastSample(of: metric, stored: stored)
    }

    private func reported(_ outcome: DeviceOutcome) -> DeviceOutcome {
        if !outcome.sourceReports.isEmpty { report(outcome.sourceReports) }
        return outcome
    }

    /// See ``DeviceState/checkSilence(now:)`` and ``DeviceState/nextSilenceCheck(after:)``.
    package func checkSilence(now: MonotonicInstant) -> (notice: DeviceNotice?, next: MonotonicInstant?) {
        (state.checkSilence(now: now), state.nextSilenceCheck(after: now))
    }

    /// See ``DeviceState/activeOnPeer(now:)``.
    @discardableResult
    package func activeOnPeer(now: MonotonicInstant) -> DeviceNotice? { state.activeOnPeer(now: now) }

    /// See ``DeviceState/leaveToPeer(topic:at:)``.
    package func leaveToPeer(topic: String?, at time: Microseconds) { state.leaveToPeer(topic: topic, at: time) }

    /// See ``DeviceState/endedOnPeer(_:)``.
    package func endedOnPeer(_ end: ValueEnd) { state.endedOnPeer(end) }

    /// See ``DeviceState/overdueReport(now:)``.
    package func overdueReport(now: MonotonicInstant) -> RejectionReport? { state.overdueReport(now: now) }

    /// See ``RecentMessages/watch(now:)``.
    package func watch(now: MonotonicInstant) -> [RecentMessages.Entry] { state.recent.watch(now: now) }

    package var health: DeviceHealth { state.health }

    /// See ``DeviceState/retainedReadings``.
    package var retainedReadings: [Reading] { state.retainedReadings }

    /// See ``DeviceState/traits``.
    package var traits: [String: SeriesTraits] { state.traits }

    /// The series that it has had since the start, also those with only a retained value.
    package var series: [Series] { state.allSeries + state.retainedReadings.map(\.series) }

    package var status: DeviceStatus { state.status }
}
