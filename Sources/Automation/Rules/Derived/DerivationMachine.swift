import Catalogue
import Duties
import Model

/// Computes the derived series from the ``CurrentValues``. Every gateway follows the inputs, so that it can go on where
/// another has stopped. The holder of a duty stores a common result. A private one is stored by the gateway that stores
/// the first input, but each gateway has its own mean, minimum and maximum.
///
/// Invariant: energy from the network joins a total only while ``Isolation/isInTouch``. Until then it is a guess,
/// which a peer's total replaces.
struct DerivationMachine: Sendable {
    private struct Derivation: Sendable {
        let duty: DutyID
        var rule: DerivedSeries
        let since: Duration
        var due: Duration
        var integratedUntil: Duration
        /// The energy in kWh since the last total that this gateway has stored or received.
        var pending = 0.0
        var falls = InputFalls()
        /// `true` from the end of its value until its inputs are back.
        var hasEnded: Bool = false

        /// `true` for a reading of its own result.
        func hasResult(_ series: Series) -> Bool { series.device == .derived && series.metric == rule.name }
    }

    /// Stored totals are rounded, so smaller gains prove nothing.
    private static let roundingError = 1e-5
    /// How long a mean waits for all of its probes after a start, so that the first one does not count as the mean of
    /// all.
    private static let gatherTime = Duration.seconds(60)

    /// The derived series that have an input which they cannot use, as of the last tick.
    private(set) var problems: [RuleProblem] = []
    /// Increases when this gateway has changed a total.
    private(set) var revision: UInt64 = 0
    private var derivations: [Derivation] = []
    private var totalsByDuty: [DutyID: EnergyTotal] = [:]
    /// The totals of the last process, until the first rules arrive. A private total continues from the ring.
    private var savedTotals: [DutyID: EnergyTotal]?

    init(totals: [(duty: DutyID, total: EnergyTotal)]) { savedTotals = Dictionary(totals.map { ($0, $1) }) { $1 } }

    /// Returns the common totals, which are saved and sent to peers.
    func totals(_ rules: RuleSet) -> [(duty: DutyID, total: EnergyTotal)] {
        derivations.filter { rules.commonDuty(of: $0.duty) != nil }.compactMap { derivation in
            totalsByDuty[derivation.duty].map { (derivation.duty, $0) }
        }
    }

    var isConsistent: Bool {
        totalsByDuty.values.allSatisfy { $0.imported >= 0 && $0.exported >= 0 && $0.value.isFinite }
    }

    /// Applies the rules of the step. A series that keeps its name and function keeps its total.
    mutating func setRules(_ values: CurrentValues, _ step: Step) {
        if let saved = savedTotals.take() { totalsByDuty = saved.filter { step.rules.commonDuty(of: $0.key) != nil } }
        for index in derivations.indices { integrate(index, until: step.now, values) }
        derivations = step.rules.derived.map { duty, rule in
            let due = step.now + rule.interval
            var derivation =
                derivations.first { $0.duty == duty }
                ?? Derivation(duty: duty, rule: rule, since: step.now, due: due, integratedUntil: step.now)
            derivation.rule = rule
            derivation.falls.keep(only: rule.inputs)
            derivation.due = min(derivation.due, due)
            return derivation
        }
    }

    /// Counts the energy up to this time. Call it before the table gets a new value of an input, as each power holds
    /// until the next.
    ///
    /// - Parameter duties: The duties of the rules that have the input.
    mutating func inputWillChange(at time: Duration, for duties: [DutyID], _ values: CurrentValues) {
        for index in derivations.indices where duties.contains(derivations[index].duty) {
            integrate(index, until: time, values)
        }
    }

    /// Leaves out a time in which no gateway has read the inputs.
    mutating func skip(_ gap: Range<Duration>, _ values: CurrentValues) {
        for index in derivations.indices {
            integrate(index, until: gap.lowerBound, values)
            derivations[index].integratedUntil = gap.upperBound
        }
    }

    // MARK: Totals

    /// Continues from a total that the ring has. It may be later than the saved one, or from before the site.
    mutating func recall(_ reading: Observation, _ values: CurrentValues, _ step: Step) {
        let name = reading.series.description
        for index in derivations.indices where derivations[index].rule.inputs.contains(name) {
            derivations[index].falls.recall(reading, as: name)
        }
        guard let value = reading.number, reading.series.unit == "kWh" else { return }
        for index in derivations.indices where derivations[index].hasResult(reading.series) {
            let known = totalsByDuty[derivations[index].duty]
            guard derivations[index].rule.function == .energy else { continue }
            if step.rules.commonDuty(of: derivations[index].duty) != nil {
                let known = known ?? EnergyTotal()
                guard max(value - known.imported, -value - known.exported) > Self.roundingError else { continue }
                setTotal(known.merged(with: EnergyTotal(value: value)), of: index, now: step.now)
            } else if known == nil {
                setTotal(EnergyTotal(value: value), of: index, now: step.now)
            }
        }
    }

    /// Adds the totals of a peer.
    mutating func merge(_ totals: [(duty: DutyID, total: EnergyTotal)], _ step: Step) {
        for (duty, total) in totals where step.rules.commonDuty(of: duty) != nil {
            guard let index = derivations.firstIndex(where: { $0.duty == duty }) else { continue }
            let merged = total.merged(with: totalsByDuty[duty] ?? total)
            if merged != totalsByDuty[duty] { setTotal(merged, of: index, now: step.now) }
        }
    }

    /// Discards the energy that is not in a total yet. A peer has read the input while this gateway has heard nothing,
    /// so the peer's total has the energy of that time.
    mutating func dropGuesses(for duties: [DutyID], now: Duration) {
        for index in derivations.indices where duties.contains(derivations[index].duty) {
            derivations[index].pending = 0
            derivations[index].integratedUntil = now
        }
    }

    /// The total includes the energy that this gateway has counted meanwhile.
    private mutating func setTotal(_ total: EnergyTotal, of index: Int, now: Duration) {
        totalsByDuty[derivations[index].duty] = total
        dropGuesses(for: [derivations[index].duty], now: now)
    }

    // MARK: Results

    /// The time of the next result.
    var deadline: Duration? { derivations.lazy.map(\.due).min() }

    /// Returns the series whose value ends, so that controls do not act on the last one.
    mutating func tick(_ values: CurrentValues, _ step: inout Step) -> [DerivedSeries] {
        problems = derivations.indices.compactMap { problem(of: $0, values, step) }
        var ended: [DerivedSeries] = []
        for index in derivations.indices where isTrusted(derivations[index].rule, values, step) {
            let rule = derivations[index].rule
            let inputs = awaitsInputs(index, values, step) ? nil : inputs(of: rule, at: step.now, values)
            let isOwner = owns(index, values, step)
            let hasEnded = isOwner && inputs == nil && rule.function != .energy
            if hasEnded { ended.append(rule) }
            // A relay may wait for the result.
            if exchange(&derivations[index].hasEnded, with: hasEnded), inputs != nil,
                values["\(DeviceID.derived)/\(rule.name)"].contains(where: { $0.lastUsable != nil })
            {
                derivations[index].due = step.now
            }
            guard derivations[index].due <= step.now else { continue }
            derivations[index].due = max(derivations[index].due + rule.interval, step.now)
            integrate(index, until: step.now, values)
            guard let inputs else { continue }
            let earlier = numbersBeforeFalls(in: inputs, of: index, values, step)
            guard isOwner else { continue }
            // Two readings keep the use of the other inputs apart from the fall.
            if let earlier {
                store(index, from: inputs, numbers: earlier, at: step.timestamp.earlier(by: Microseconds(1000)), &step)
            }
            store(
                index, from: inputs, numbers: inputs.compactMap(\.number), at: step.timestamp,
                quality: earlier == nil ? .good : .edgesMissed, &step)
        }
        return ended
    }

    private mutating func numbersBeforeFalls(
        in inputs: [Observation], of index: Int, _ values: CurrentValues, _ step: Step
    ) -> [Double]? {
        let rule = derivations[index].rule
        guard [.sum, .difference].contains(rule.function) else { return nil }
        return derivations[index].falls.numbersBeforeFalls(in: inputs, named: rule.inputs) { name in
            let kind = values[name].first?.newest.map { step.rules.meaning(of: $0.source).kind }
            return kind == .counter || kind == .resettingCounter
        }
    }

    private func awaitsInputs(_ index: Int, _ values: CurrentValues, _ step: Step) -> Bool {
        let rule = derivations[index].rule
        // A result that a peer has computed until now must not end.
        guard rule.function.toleratesGaps, step.now - derivations[index].since < min(Self.gatherTime, rule.maximumAge),
            values["\(DeviceID.derived)/\(rule.name)"].allSatisfy({ $0.current?.number == nil })
        else { return false }
        return rule.inputs.contains { values[$0].allSatisfy { $0.current == nil } }
    }

    /// Returns `true` if no peer can know more of the inputs: this board is in touch, or all inputs are its own
    /// hardware.
    private func isTrusted(_ rule: DerivedSeries, _ values: CurrentValues, _ step: Step) -> Bool {
        step.isolation.isInTouch
            || rule.inputs.allSatisfy { values[$0].map { $0.newest.map { step.isOfThisBoard($0.source) } } == [true] }
    }

    private func owns(_ index: Int, _ values: CurrentValues, _ step: Step) -> Bool {
        if let duty = step.rules.commonDuty(of: derivations[index].duty) { return step.decides(duty) }
        return derivations[index].rule.function.toleratesGaps || firstInput(of: index, values)?.origin == .thisGateway
    }

    private func problem(of index: Int, _ values: CurrentValues, _ step: Step) -> RuleProblem? {
        let rule = derivations[index].rule
        let found = rule.inputs.map { (name: $0, sources: sources(of: $0, for: rule, at: step.now, values)) }
        if let input = found.first(where: { $0.sources.count > 1 })?.name {
            return RuleProblem(rule.name, .inputAmbiguous(input, toleratesGaps: rule.function.toleratesGaps))
        }
        guard owns(index, values, step), isTrusted(rule, values, step) else { return nil }
        let usable = found.flatMap(\.sources)
        if rule.function != .energy, Self.differInKind(converted(usable, for: rule, values), for: rule) {
            let units = Set(usable.compactMap(\.series.unit)).sorted()
            return RuleProblem(rule.name, .unitsDiffer(units, hasResult: !rule.function.toleratesGaps))
        }
        guard rule.function.toleratesGaps else { return nil }
        let isEarly = step.awaitsFirstReading(
            since: derivations[index].since, for: rule.maximumAge, unless: .inputMissing, rule.name)
        let missing = found.filter { name, sources in
            sources.first?.number == nil && !(isEarly && values[name].allSatisfy { $0.current == nil })
        }
        guard !missing.isEmpty else { return nil }
        return RuleProblem(rule.name, .inputsMissing(missing.map(\.name)))
    }

    private mutating func store(
        _ index: Int, from inputs: [Observation], numbers: [Double], at timestamp: Timestamp, quality: Quality = .good,
        _ step: inout Step
    ) {
        let rule = derivations[index].rule
        var unit = Set(inputs.map(\.series.unit)).count == 1 ? inputs[0].series.unit : nil
        if rule.function.toleratesGaps { unit = inputs.compactMap(\.series.unit).first }
        let value: Double
        switch rule.function {
        case .sum: value = numbers.reduce(0, +)
        case .difference: value = numbers.dropFirst().reduce(numbers[0], -)
        case .mean: value = numbers.reduce(0, +) / Double(numbers.count)
        case .min: value = numbers.reduce(numbers[0], min)
        case .max: value = numbers.reduce(numbers[0], max)
        case .energy:
            var total = totalsByDuty[derivations[index].duty] ?? EnergyTotal()
            total.add(exchange(&derivations[index].pending, with: 0))
            if totalsByDuty.updateValue(total, forKey: derivations[index].duty) != total { revision += 1 }
            value = total.value
            unit = "kWh"
        }
        let rounded = (value * 1e6).rounded() / 1e6
        guard rounded.isFinite else { return }
        let series = Series(device: .derived, metric: rule.name, unit: unit)
        step.readings.append(Reading(series: series, timestamp: timestamp, value: .number(rounded), quality: quality))
    }

    private mutating func integrate(_ index: Int, until time: Duration, _ values: CurrentValues) {
        let rule = derivations[index].rule
        let start = derivations[index].integratedUntil
        derivations[index].integratedUntil = max(start, time)
        guard rule.function == .energy, time > start, let inputs = inputs(of: rule, at: start, values) else { return }
        let end = inputs.reduce(time) {
            min($0, $1.time + values.maximumAge(of: $1.series.description, declared: rule.declaredAge))
        }
        let kilowatts = inputs.reduce(0) {
            $0 + ($1.number ?? 0) / (UnitConversion(from: "kW", to: $1.series.unit)?.factor ?? 1000)
        }
        derivations[index].pending += kilowatts * ((end - start) / .seconds(3600))
    }

    /// The inputs that have a number which is not older than `max_age`, from one board; `nil` if they give no result.
    private func inputs(of rule: DerivedSeries, at time: Duration, _ values: CurrentValues) -> [Observation]? {
        let usable = rule.inputs.map { sources(of: $0, for: rule, at: time, values) }.compactMap {
            $0.count == 1 && $0[0].number != nil ? $0[0] : nil
        }
        guard rule.function.toleratesGaps ? !usable.isEmpty : usable.count == rule.inputs.count else { return nil }
        if rule.function == .energy { return usable }
        let inputs = converted(usable, for: rule, values)
        return rule.function.toleratesGaps && Self.differInKind(inputs, for: rule) ? nil : inputs
    }

    /// Converts the inputs to the unit of the first one that has had a unit, so that a result keeps it when a probe
    /// dies.
    private func converted(_ inputs: [Observation], for rule: DerivedSeries, _ values: CurrentValues) -> [Observation] {
        let unit = rule.inputs.lazy.flatMap { values[$0] }.compactMap(\.newest?.series.unit).first
        return inputs.map { input in
            guard input.series.unit != unit, let number = input.number,
                let conversion = UnitConversion(from: input.series.unit, to: unit)
            else { return input }
            let series = Series(device: input.series.device, metric: input.series.metric, unit: unit)
            return Observation(source: SiteSeries(series), value: .number(conversion(number)), time: input.time)
        }
    }

    /// `true` if the converted inputs measure different things. A sum accepts units that Covey does not know.
    private static func differInKind(_ inputs: [Observation], for rule: DerivedSeries) -> Bool {
        let units = Set(inputs.compactMap(\.series.unit))
        let kinds = rule.function.toleratesGaps ? units : Set(units.compactMap(UnitConversion.quantity))
        return kinds.count > 1
    }

    /// Returns the recent values of an input, one for each board that has it. A mean stands in for a sensor, so it gets
    /// no value of unknown age.
    private func sources(of input: String, for rule: DerivedSeries, at time: Duration, _ values: CurrentValues)
        -> [Observation]
    {
        let maximumAge = values.maximumAge(of: input, declared: rule.declaredAge)
        return values[input].compactMap { entry in
            // A total counts only what was measured.
            if rule.function != .energy, entry.newest?.isUsable == false || entry.current == nil {
                switch values.state(of: entry, maximumAge: maximumAge, now: time) {
                case .current(let last): return last
                case .checking(let last?): if last.origin != .ring { return last }
                default: break
                }
            }
            return rule.function.toleratesGaps ? entry.current : entry.newest
        }.filter { time - $0.time <= maximumAge }
    }

    private func firstInput(of index: Int, _ values: CurrentValues) -> Observation? {
        values[derivations[index].rule.inputs[0]].first?.newest
    }
}
