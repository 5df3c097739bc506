import ControlAPI
import GatewayControl
import GatewayRuntime
import GatewayStatus
import GatewayTasks
import Model
import Rules
import TOMLConfiguration

extension GatewayBackend {
    /// `GET /v1/rules`: the limits of this gateway's alarms and controls, and its devices that accept commands.
    func rules(_ request: ResourceRequest) throws(ControlError) -> ResourceResponse {
        guard request.method == "GET" else { return .methodNotAllowed("GET, HEAD") }
        try request.parameters.finish()
        let configuration = parts.live.current
        return .json { json in
            json.object { json in
                json.key("alarms")
                json.array { json in for alarm in configuration.monitoring.alarms { write(alarm, to: &json) } }
                json.key("controls")
                json.array { json in for control in configuration.monitoring.controls { write(control, to: &json) } }
                json.list("commands", configuration.devices.filter(\.acceptsCommands).map(\.id))
            }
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
        }
    }

    private func write(_ control: ControlRule, to json: inout JSONWriter) {
        json.object { json in
            json.member("name", control.name)
            json.member("device", control.devices.first)
            json.list("devices", control.devices)
            json.member("series", control.series)
            json.member("scheduled", control.schedule != nil)
            json.key("limits")
            json.array { json in
                guard let limits = control.limits else { return }
                write(limits.on, named: limits.raisesValue ? "on_below" : "on_above", to: &json)
                write(limits.off, named: limits.raisesValue ? "off_above" : "off_below", to: &json)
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
