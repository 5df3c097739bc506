import ConnectorKit
package import ControlAPI
import Environment
import GatewayControl
import GatewayRuntime
import GatewaySetup
import GatewaySite
import GatewayStatus
import Model
import Outputs
import Rules
import TOMLConfiguration

// `/v1/alarms`, `/v1/relays`, `/v1/override` and `/v1/notify`. `Documentation/Reference/openapi.yaml` has their forms.
extension RuleService {
    private static let methods = [
        "alarms": "GET", "alarms/history": "GET", "alarms/ack": "POST", "alarms/silence": "POST", "relays": "GET",
        "override": "POST",
        "notify": "GET", "notify/test": "POST",
    ]
    /// An override that is not confirmed by then goes on all the same.
    private static let confirmationWait = Duration.seconds(8)

    package func respond(to request: ResourceRequest) async throws(ControlError) -> ResourceResponse {
        let route = request.path.joined(separator: "/")
        guard let method = Self.methods[route] else {
            throw ControlError(
                .notFound, "there is no such route",
                hint: Self.methods.keys.sorted().map { "/v1/" + $0 }.joined(separator: ", "))
        }
        guard request.method == method else { return .methodNotAllowed(method) }
        var parameters = request.parameters
        func take(_ names: String...) throws(ControlError) -> [String] {
            let values = names.map { parameters.text($0) ?? "" }
            try parameters.finish()
            return values
        }
        switch route {
        case "alarms/ack": try await perform(["ack"] + take("alarm"), for: DeviceID.alarms.rawValue, by: request.author)
        case "alarms/silence":
            try await perform(["silence"] + take("for", "alarm"), for: DeviceID.alarms.rawValue, by: request.author)
        case "override":
            let values = try take("device", "verb", "for")
            try await perform(
                ["override"] + values.dropFirst().filter { !$0.isEmpty }, for: values[0], by: request.author)
            await waitForRelay(values[0]) { $0.hasCarriedOut(values[1]) }
        case "notify/test": return try await test(try take("name")[0])
        case "notify":
            _ = try take()
            return subscriptions
        default: _ = try take()
        }
        let engine = await runner.engine
        let takesPart = site.surroundings.context.configuration.needsRules
        return .json { json in
            json.object { json in
                json.member("takes_part", takesPart)
                switch route {
                case "alarms/history": json.history(of: engine)
                case "relays", "override": json.relays(of: engine, at: site.surroundings.clock.stamp)
                default: json.state(of: engine)
                }
            }
        }
    }

    private func perform(_ words: [String], for device: String, by author: String?) async throws(ControlError) {
        let order: RuleOrder
        do { order = try RuleOrder(words, for: device) } catch { throw ControlError(.badRequest, error.description) }
        guard site.surroundings.context.configuration.needsRules else {
            throw ControlError(.notFound, Self.noRules, hint: "ask a gateway that has them")
        }
        switch await runner.perform(order, by: author) {
        case nil: break
        case .protected(let reason): throw ControlError(.conflict, reason, hint: "covey relays shows its protections")
        case .invalid(let reason):
            throw ControlError(
                .notFound, reason,
                hint: device == DeviceID.alarms.rawValue ? "covey alarms lists them" : "covey relays lists them")
        }
    }

    private func waitForRelay(_ device: String, until isDone: (RelayState) -> Bool) async {
        let clock = site.surroundings.clock
        let end = clock.now.advanced(by: Self.confirmationWait)
        for await _ in site.duties.updates() {
            let states = await runner.engine.relayStates.map(\.state).filter { $0.device == device }
            if states.contains(where: isDone) || clock.now > end { return }
        }
    }

    private var subscriptions: ResourceResponse {
        .json { json in
            json.array { json in
                for notifier in notifiers.map(\.configuration) {
                    json.object { json in
                        json.member("name", notifier.name)
                        json.member("kind", notifier.target.kind)
                        json.member("subscription", notifier.target.subscription)
                    }
                }
            }
        }
    }

    /// - Parameter name: Empty for all notifiers.
    private func test(_ name: String) async throws(ControlError) -> ResourceResponse {
        let chosen = notifiers.filter { name.isEmpty || $0.configuration.name == name }
        guard !chosen.isEmpty else {
            let names = notifiers.map(\.configuration.name).joined(separator: ", ")
            throw ControlError(
                .notFound, "this gateway has no such notifier",
                hint: names.isEmpty ? "add a [[notify]]" : "it has " + names)
        }
        let failures = await withTaskGroup(of: (String, String?).self) { group in
            for notifier in chosen { group.addTask { (notifier.configuration.name, await notifier.sendTest()) } }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }
        }
        return .json { json in
            json.array { json in
                for (name, failure) in failures {
                    json.object { json in
                        json.member("name", name)
                        json.member("failure", failure)
                    }
                }
            }
        }
    }
}

extension RelayState {
    /// - Parameter verb: That of an override.
    fileprivate func hasCarriedOut(_ verb: String) -> Bool {
        if verb == "reset" { return !isStoppedByProof }
        guard obstacle == nil else { return false }
        guard protection == nil else { return true }
        return SwitchState(rawValue: verb).map { isOverridden && wanted == ($0 == .on) } ?? !isOverridden
    }
}

extension JSONWriter {
    mutating func alarms(_ alarms: ArraySlice<AlarmView>) {
        array { json in
            for alarm in alarms {
                json.object { json in
                    json.member("name", alarm.metric)
                    for name in ["alarm", "series", "severity", "text", "unit", "measured"] {
                        json.member(name, alarm.members[name])
                    }
                    for name in ["value", "limit"] {
                        json.member(name, number: alarm.members[name].flatMap(Double.init))
                    }
                    json.member("gateway", alarm.gateway)
                    json.member("since_t", alarm.since.rawValue)
                    json.member("acknowledged_t", alarm.acknowledgedAt?.rawValue)
                    json.member("silenced", alarm.isSilenced)
                    json.member("escalated", alarm.isEscalated)
                }
            }
        }
    }

    fileprivate mutating func state(of engine: RuleEngine) {
        key("alarms")
        alarms(engine.activeAlarms[...])
        objects("silences", engine.silences) { json, silence in
            json.member("pattern", silence.pattern)
            json.member("until_t", silence.until.rawValue)
        }
    }

    fileprivate mutating func history(of engine: RuleEngine) {
        objects("events", engine.history) { json, line in
            json.member("t", line.time.rawValue)
            json.member("gateway", line.gateway)
            json.member("state", line.event.state)
            json.member("alarm", line.event.alarm)
            json.member("series", line.event.series)
            json.member("text", line.event.text)
        }
    }

    fileprivate mutating func relays(of engine: RuleEngine, at stamp: Stamp) {
        func word(_ isOn: Bool?) -> String? { isOn.map { $0 ? "on" : "off" } }
        let overrides = engine.overrides
        objects("relays", engine.relayStates.sorted { ($0.state.device, $0.gateway) < ($1.state.device, $1.gateway) }) {
            json, relay in
            json.member("device", relay.state.device)
            json.member("gateway", relay.gateway)
            json.member("reported", word(relay.state.reported))
            json.member("wanted", word(relay.state.wanted))
            json.member("reason", relay.state.reason)
            json.member("obstacle", relay.state.obstacle)
            json.member("protection", relay.state.protection)
            json.member("failed", engine.hasFailed(relay.state.device, on: relay.gateway))
            let mayBeHeld = relay.state.isOverridden || relay.state.protection != nil
            json.member(
                "override_until_t", mayBeHeld ? overrides.last { $0.device == relay.state.device }?.until.rawValue : nil
            )
            json.objects("inputs", engine.inputs(of: relay.state.device, on: relay.gateway, at: stamp)) { json, input in
                json.member("rule", input.rule)
                json.member("series", input.series.description)
                json.member("value", number: input.value)
                json.member("unit", input.series.unit)
                json.member("t", input.time.rawValue)
            }
        }
    }

    private mutating func objects<Item>(_ name: String, _ items: [Item], members: (inout JSONWriter, Item) -> Void) {
        key(name)
        array { json in
            for item in items { json.object { members(&$0, item) } }
        }
    }
}
