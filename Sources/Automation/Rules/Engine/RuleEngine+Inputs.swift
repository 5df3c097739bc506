import Catalogue
import Duties
import Model

// Turns the inputs of this gateway's devices into observations, for its own rules and for those of its peers.
extension RuleEngine {
    /// The shortest time between two rejections of one series that peers get.
    private static let rejectionInterval = Duration.seconds(10)

    mutating func receive(_ inputs: [RuleInput], _ step: inout Step) {
        var observations: [Observation] = []
        var history: [Observation] = []
        var signs: [Observation] = []
        for input in inputs {
            switch input {
            case .stored(let reading):
                let source = source(of: reading.series, step)
                noteAnswer(reading, of: source, &step)
                let (observation, isCurrent) = observer.admit(reading, of: source, now: step.now)
                if isCurrent {
                    passOnHistory(&history, &step)
                    observations.append(observation)
                } else {
                    history.append(observation)
                }
                guard reading.quality == .bad else { break }
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                reject(ValueEnd(of: reading.series.device, metric: reading.series.metric, at: reading.arrival), &step)
            case .unchanged(let reading, let actual):
                let source = source(of: reading.series, step)
                noteAnswer(reading, of: source, &step)
                // The device compares with the last reading of this gateway, and a peer may have stored another since.
                let isChange = values[source]?.current.map { $0.origin == .peer && $0.value != reading.value } == true
                observations.append(
                    Observation(confirming: reading, actual: actual, of: source, as: isChange ? .sent : .repeated))
            case .lineRead(let reading, let actual):
                let source = source(of: reading.series, step)
                observations.append(Observation(confirming: reading, actual: actual, of: source, as: .held))
            case .heard(let device, let timestamp, let holds):
                // Earlier inputs of this batch must be in the table first.
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                observations = entries(of: device, step).compactMap(\.undoubted).filter {
                    holds($0.series.metric, $0.value)
                }.map {
                    Observation(
                        source: $0.source, value: $0.value, time: timestamp.sinceBoot, kind: .repeated,
                        actual: $0.actual)
                }
            case .active(let device, let age):
                signs.append(.sign(of: source(of: Series(device: device, metric: "online"), step), at: step.now - age))
            case .missedChange(let device, let metric, let timestamp):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                doubt(metric, of: device, until: timestamp.sinceBoot, &step)
            case .retained(let reading):
                let source = source(of: reading.series, step)
                values.noteRetained(reading.value, of: source, at: reading.timestamp.sinceBoot)
                alarms.noteRetained(reading.value, of: source, step)
            case .retainedChange(let reading):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                observeRetained(reading, &step)
            case .ended(let end):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                endValues(by: end, &step)
                if end.metric != nil { reject(end, mayBeUnsupported: true, &step) }
            case .rejected(let device, let metric, let timestamp):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                reject(ValueEnd(of: device, metric: metric, at: timestamp), &step)
            case .mayBeAsleep(let device, let timestamp):
                let source = source(of: Series(device: device, metric: "online"), step)
                let sleeps = [Observation.sleep(of: source, at: timestamp.sinceBoot)]
                noteGuessed(sleeps)
                sendToPeers(.guessedSleeps, sleeps, &step)
            case .unreachable(let device, let timestamp):
                relays.receive(.presenceChanged, of: device.rawValue, &step)
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                endValues(by: ValueEnd(of: device, at: timestamp), &step)
            case .online(let device, let timestamp):
                let returns = entries(of: device, step).filter { $0.health.loss != nil }
                    .compactMap(\.newest).map {
                        Observation(source: $0.source, value: $0.value, time: timestamp.sinceBoot)
                    }
                noteOnline(returns)
                sendToPeers(.returns, returns, &step)
            case .withdrawn(let device, let timestamp):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                let ends = entries(of: device, step).compactMap(\.newest).map {
                    Observation(source: $0.source, value: $0.value, time: timestamp.sinceBoot, kind: .ended)
                }
                withdraw(ends, &step)
                sendToPeers(.withdrawals, ends, &step)
            case .bridge(let device, let isOnline, let timestamp):
                observeAndForward(Swift.exchange(&observations, with: []), &step)
                for source in sources(of: device, step) where step.rules.traits(of: source).isBehindBridge == true {
                    values.setBridge(of: source, isOnline: isOnline, at: timestamp.sinceBoot)
                }
            case .reconnected(let device, let timestamp):
                for source in sources(of: device, step) { values.noteReconnection(of: source, at: timestamp.sinceBoot) }
            case .kept(let device, let timestamp):
                for source in sources(of: device, step) { values.noteKept(source, since: timestamp.sinceBoot) }
            case .signOfLife(let device, let time):
                values.silences.noteSign(of: device, at: step.timestamp.sinceBoot(at: time), now: step.now)
            }
        }
        observeAndForward(observations, &step)
        passOnHistory(&history, &step)
        for sign in signs { values.activity.observe(sign) }
        sendToPeers(.signs, signs, &step)
    }

    /// Gives a retained value to the alarms. Signs of life no longer confirm the last reading, as that would end them.
    private mutating func observeRetained(_ reading: Reading, _ step: inout Step) {
        let source = source(of: reading.series, step)
        let time = reading.timestamp.sinceBoot
        // The device may not have had a peer's later reading to compare with.
        if let last = values[source]?.dated, last.kind != .ended {
            guard last.time < time, last.value != reading.value else { return }
        }
        doubt(reading.series.metric, of: reading.series.device, until: step.now, &step)
        let retained = Observation(source: source, value: reading.value, time: time, kind: .undated)
        values.noteContradiction(retained)
        alarms.observeRetained(retained, for: interests.match(reading.series, step.rules).duties, step)
    }

    /// Gives readings that are not current to the alarms of all gateways, as they start and stop holds. It empties the
    /// list.
    private mutating func passOnHistory(_ history: inout [Observation], _ step: inout Step) {
        guard !history.isEmpty else { return }
        observeHistory(history, step)
        sendToPeers(.history, Swift.exchange(&history, with: []), &step)
    }

    private func entries(of device: DeviceID, _ step: Step) -> [CurrentValues.Entry] {
        values.entries(of: device, on: board(of: device, step))
    }

    private func sources(of device: DeviceID, _ step: Step) -> [SiteSeries] {
        entries(of: device, step).compactMap(\.newest?.source)
    }

    /// Peers must know it too, as they may get the device's other topics.
    private mutating func doubt(_ metric: String?, of device: DeviceID, until time: Duration, _ step: inout Step) {
        let doubted = entries(of: device, step).compactMap(\.newest).filter {
            [nil, $0.series.metric].contains(metric)
        }
        .map { Observation(source: $0.source, value: $0.value, time: time) }
        for value in doubted { values.doubt(value.source, until: time) }
        sendToPeers(.doubts, doubted, &step)
    }

    /// The device has sent something unusable in place of these values. That alone ends none of them.
    ///
    /// - Parameter mayBeUnsupported: `true` for `null`, which some devices always send for what they cannot measure.
    private mutating func reject(_ end: ValueEnd, mayBeUnsupported: Bool = false, _ step: inout Step) {
        let time = end.timestamp.sinceBoot
        let metrics = end.metric.map { [$0] } ?? metricsNamedByAlarms(of: end.device, step)
        // A probe may be broken from its first day.
        for source in metrics.map({ source(of: Series(device: end.device, metric: $0), step) })
        where values[source] == nil {
            let watchers = step.rules.alarms.map(\.rule).filter { $0.hasThreshold && $0.matches(source.series) }
            guard watchers.contains(where: { !mayBeUnsupported || !values.hasValues(where: $0.matches) }) else {
                continue
            }
            observeAndForward([Observation(source: source, value: .flag(false), time: time, kind: .ended)], &step)
        }
        let rejected = entries(of: end.device, step).filter { entry in
            entry.health.loss?.rejectedAt.map { time - $0 >= Self.rejectionInterval } ?? true
        }.compactMap(\.newest).filter { end.concerns($0.series.metric) }.map {
            Observation(source: $0.source, value: $0.value, time: time)
        }
        noteRejected(rejected, step)
        sendToPeers(.rejections, rejected, &step)
    }

    private func metricsNamedByAlarms(of device: DeviceID, _ step: Step) -> [String] {
        let prefix = device.rawValue + "/"
        let patterns = step.rules.alarms.map(\.rule.series.pattern).filter { $0.hasPrefix(prefix) && !$0.contains("*") }
        return patterns.map { String($0.dropFirst(prefix.count)) }.filter { !$0.contains("/") }
    }

    private mutating func endValues(by end: ValueEnd, _ step: inout Step) {
        let concerned = entries(of: end.device, step).filter {
            $0.newest.map { end.concerns($0.series.metric) } ?? false
        }
        // A further will is news if the device was online in between.
        let changed = concerned.filter { $0.newest?.kind != .ended || $0.health.loss?.isOnline == true }
        let ends = changed.compactMap(\.newest).map {
            Observation(source: $0.source, value: $0.value, time: end.timestamp.sinceBoot, kind: .ended)
        }
        observeAndForward(ends, &step)
    }

    /// Ends the value of a derived series that lacks inputs. It bridges a restart or an edit for as long as its inputs
    /// would.
    mutating func endResult(of rule: DerivedSeries, _ step: inout Step) {
        let oldest = step.now - rule.maximumAge
        let inherited = rule.inputs.filter { values.inheritedValue(of: $0, since: oldest) != nil }
        let usable = rule.inputs.count { input in
            let maximumAge = values.maximumAge(of: input, declared: rule.declaredAge)
            switch values.state(of: values[input].first, maximumAge: maximumAge, now: step.now) {
            case .current, .checking, .uncertain: return true
            case .none, .failed, .old: return inherited.contains(input)
            }
        }
        let mayResume = usable >= (rule.function.toleratesGaps ? 1 : rule.inputs.count)
        let isFromRing = values["\(DeviceID.derived)/\(rule.name)"].allSatisfy { $0.current == nil }
        if mayResume, isFromRing || !inherited.isEmpty { return }
        endValues(by: ValueEnd(of: .derived, metric: rule.name, at: step.timestamp), &step)
    }

    /// Records that the network works, if the reading has come over it from a device of the site. A text or `false`
    /// proves nothing: it may be a line of this gateway's audit trail, or a last will from its own broker.
    private func noteAnswer(_ reading: Reading, of source: SiteSeries, _ step: inout Step) {
        let device = source.series.device
        guard source.board == nil, !reading.mayBeOutdated, device != .derived, device != .alarms else { return }
        guard !step.rules.sharesBroker || step.rules.isCommon(source) else { return }
        guard reading.value.asNumber != nil, reading.value != .flag(false), !step.isOfRelay(reading.series) else {
            return
        }
        step.recordAnswer(at: reading.arrival.sinceBoot, isDevice: true)
    }

    private func source(of series: Series, _ step: Step) -> SiteSeries {
        SiteSeries(series, board: board(of: series.device, step))
    }

    private func board(of device: DeviceID, _ step: Step) -> String? {
        !step.rules.isSite || step.rules.isOfSite(device) ? nil : name
    }

}
