import ControlAPI
import Environment
import GatewayControl
import GatewayRuntime
import GatewayStatus
import GatewayTasks
import Model
import Posix
import Rules
import TOMLConfiguration

extension GatewayBackend {
    /// `GET /v1/rules`: the limits of this gateway's alarms and controls, and its devices that accept commands. `PUT` and `DELETE`
    /// of `/v1/rules/KIND/NAME` adjust one, and undo that.
    func rules(_ request: ResourceRequest) async throws(ControlError) -> ResourceResponse {
        switch (request.path.count, request.method) {
        case (1, "GET"): try request.parameters.finish()
        case (1, _): return .methodNotAllowed("GET, HEAD")
        case (_, "PUT"): try await adjust(request)
        case (_, "DELETE"): try await undoAdjustment(request)
        default: return .methodNotAllowed("PUT, DELETE")
        }
        return .document(status: 200, fields: [], json: rulesDocument)
    }

    var rulesDocument: [UInt8] {
        let configuration = parts.live.current
        let rules = parts.live.adjustedRules
        var json = JSONWriter()
        json.object { json in
            json.key("alarms")
            json.array { json in for alarm in rules.alarms { write(alarm, to: &json) } }
            json.key("controls")
            json.array { json in for control in rules.controls { write(control, to: &json) } }
            json.list("commands", configuration.devices.filter(\.acceptsCommands).map(\.id))
            json.list("notifiers", configuration.monitoring.notifiers.map(\.name))
            json.key("adjustments")
            json.array { json in for entry in rules.entries { write(entry, to: &json) } }
        }
        return json.bytes
    }

    private func write(_ entry: AdjustedRules.Entry, to json: inout JSONWriter) {
        let rule = configuredRule(entry.key)
        json.object { json in
            json.member("key", entry.key)
            json.member("by", entry.adjustment.author)
            json.member("t", entry.adjustment.time.rawValue)
            json.member("is_new_alarm", entry.adjustment.newAlarm != nil)
            json.member("fault", entry.fault)
            json.member("text", entry.text)
            json.key("file")
            json.object {
                Adjustment.Values(limits: rule?.numbers ?? [:], schedule: rule?.schedule?.texts ?? []).write(to: &$0)
            }
        }
    }

    /// The members that alarms and controls have in common.
    private func writeLeeway(of rule: some AdjustableRule, to json: inout JSONWriter) {
        json.list("schedule", rule.schedule?.texts ?? [])
        json.member("next_t", rule.schedule?.nextStart(after: parts.clock.stamp.wall)?.rawValue)
        json.key("adjustable")
        json.object { json in
            json.list("limits", rule.hasAdjustableLimits ? rule.numbers.keys.sorted() : [])
            json.member("lowest", number: rule.leeway.range?.lowerBound)
            json.member("highest", number: rule.leeway.range?.upperBound)
            json.member("schedule", rule.hasAdjustableSchedule)
            json.member("shortest_s", rule.leeway.daily?.lowerBound.components.seconds)
            json.member("longest_s", rule.leeway.daily?.upperBound.components.seconds)
        }
    }

    private func write(_ alarm: AlarmRule, to json: inout JSONWriter) {
        json.object { json in
            json.member("name", alarm.name)
            json.member("series", alarm.series.pattern)
            json.member("above", number: alarm.above ?? value(at: alarm.aboveKey))
            json.member("below", number: alarm.below ?? value(at: alarm.belowKey))
            json.list("except", alarm.except.map(\.pattern))
            json.member("silent_s", alarm.silence?.components.seconds)
            json.member("aggregate", alarm.window == nil ? nil : alarm.aggregate.rawValue)
            json.member("severity", alarm.severity.rawValue)
            writeLeeway(of: alarm, to: &json)
        }
    }

    private func write(_ control: ControlRule, to json: inout JSONWriter) {
        json.object { json in
            json.member("name", control.name)
            json.member("device", control.devices.first)
            json.list("devices", control.devices)
            json.member("series", control.series)
            json.member("scheduled", control.schedule != nil)
            writeLeeway(of: control, to: &json)
            json.key("limits")
            json.array { json in
                guard let limits = control.limits else { return }
                write(limits.on, named: limits.onKey, to: &json)
                write(limits.off, named: limits.offKey, to: &json)
            }
        }
    }

    private func value(at key: String?) -> Double? { key.flatMap(parts.control.text).flatMap(Threshold.number) }

    private func write(_ limit: Threshold, named name: String, to json: inout JSONWriter) {
        var value: Double?
        var place: [String] = []
        switch limit {
        case .number(let number): value = number
        case .state(let path):
            place = path.split(separator: "/", maxSplits: 1).map(String.init)
            value = self.value(at: path)
        }
        json.object { json in
            json.member("name", name)
            json.member("value", number: value)
            json.member("bucket", place.first)
            json.member("key", place.last)
        }
    }
}
