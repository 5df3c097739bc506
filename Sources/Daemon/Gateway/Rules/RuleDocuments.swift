import APIDocuments
import Model
import Rules

// The answers of `/v1/alarms` and `/v1/relays`, made from the state of the rules.

extension AlarmsDocument {
    init(_ engine: RuleEngine, takesPart: Bool) {
        self.init()
        self.takesPart = takesPart
        alarms = engine.activeAlarms.map { Alarm(view: $0) }
        silences = engine.silences.map { silence in
            Silence {
                $0.pattern = silence.pattern
                $0.until = silence.until
            }
        }
    }
}

extension AlarmsDocument.Alarm {
    init(view: AlarmView) {
        self.init()
        name = view.metric
        alarm = view.message.alarm
        series = view.message.series
        severity = view.message.severity?.rawValue
        text = view.message.text
        unit = view.message.unit
        measured = view.message.measuredAt?.iso8601
        value = view.message.value.flatMap { Double($0) }
        limit = view.message.limit.flatMap { Double($0) }
        gateway = view.gateway
        since = view.since
        acknowledgedAt = view.acknowledgedAt
        isSilenced = view.isSilenced
        isEscalated = view.isEscalated
    }
}

extension AlarmHistoryDocument {
    init(_ engine: RuleEngine, takesPart: Bool) {
        self.init()
        self.takesPart = takesPart
        events = engine.history.map { line in
            Event {
                $0.time = line.time
                $0.gateway = line.gateway
                $0.state = line.event.state
                $0.alarm = line.event.alarm
                $0.series = line.event.series
                $0.text = line.event.text
            }
        }
    }
}

extension RelaysDocument {
    init(_ engine: RuleEngine, takesPart: Bool, at timestamp: Timestamp) {
        self.init()
        self.takesPart = takesPart
        let overrides = engine.overrides
        let states = engine.relayStates.sorted { ($0.state.device, $0.gateway) < ($1.state.device, $1.gateway) }
        relays = states.map { entry in
            let state = entry.state
            var relay = Relay()
            relay.device = state.device
            relay.gateway = entry.gateway
            relay.reported = state.reported.map { $0 ? .on : .off }
            relay.wanted = state.wanted.map { $0 ? .on : .off }
            relay.reason = state.reason
            relay.obstacle = state.obstacle
            relay.protection = state.protection
            relay.hasFailed = engine.hasFailed(state.device, on: entry.gateway)
            switch engine.timer(of: state.device, on: entry.gateway) {
            case .length(let length): (relay.timer, relay.timerLength) = (.covey, length.inSeconds)
            case .own: relay.timer = .own
            case .unsupported: relay.timer = .unsupported
            case nil: break
            }
            if state.isOverridden || state.protection != nil {
                relay.overrideEnd = overrides.last { $0.device == state.device }?.until
            }
            relay.inputs = engine.inputs(of: state.device, on: entry.gateway, at: timestamp).map { input in
                Input {
                    $0.rule = input.rule
                    $0.series = input.series.description
                    $0.value = input.value
                    $0.state = input.state
                    $0.unit = input.series.unit
                    $0.time = input.time
                }
            }
            return relay
        }
    }
}
