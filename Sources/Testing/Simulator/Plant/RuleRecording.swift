import Duties
import Model
import Rules

/// A text with the inputs and outputs of the rules in one history, to show that a change keeps their behaviour.
///
/// A history is deterministic, so equal outputs lead to equal inputs. The first line in which two recordings differ is
/// therefore the first difference in behaviour. Steps without an output are left out, and bytes are hashed.
package final class RuleRecording {
    package private(set) var text: String = ""

    package init() {}

    func add(_ event: RuleEngine.Event, _ directives: [RuleEngine.Directive], of gateway: Int, at time: Int64) {
        let outputs = directives.compactMap(Self.description)
        guard !outputs.isEmpty else { return }
        text += "\(time) g\(gateway) \(Self.description(of: event)): \(outputs.joined(separator: "; "))\n"
    }

    /// Records what the status of a gateway shows.
    func add(status conditions: [Condition], of gateway: Int, at time: Int64) {
        for condition in conditions {
            text += "\(time) g\(gateway) status: \(condition.code) \(condition.text) (\(condition.cause ?? ""))\n"
        }
    }

    private static func description(of event: RuleEngine.Event) -> String {
        switch event {
        case .rules: "rules"
        case .nextRelays: "next relays"
        case .inputs(let inputs): "\(inputs.count) inputs"
        case .ring: "ring"
        case .history(let requests): "history of \(requests.map(\.source))"
        case .faultCheck: "conditions"
        case .setpoints: "setpoints"
        case .relay(let device, let report): "\(device) reports \(report)"
        case .readiness: "readiness"
        case .order(let order, _, _): "order \(order)"
        case .message(let bytes, let peer): "message \(hash(of: bytes)) from \(peer)"
        case .sending(let delivery, _): "sending \(delivery.members.sorted(by: <).map { "\($0)=\($1)" })"
        case .responded(let delivery, _, _): "responded \(delivery.id)"
        case .finished(let delivery, let isDelivered): "finished \(delivery.id) \(isDelivered)"
        case .answered: "answered"
        case .saved(let revision): "saved \(revision)"
        case .tick: "tick"
        }
    }

    private static func description(of directive: RuleEngine.Directive) -> String? {
        switch directive {
        case .send(let bytes, let peer): "send \(hash(of: bytes)) to \(peer)"
        case .store(let readings, _): "store \(readings.map { "\($0.series) \($0.value)" })"
        case .save(let bytes, let revision): "save \(hash(of: bytes)) as \(revision)"
        case .readHistory(let requests): "read \(requests.map(\.source))"
        case .alarm(let change): change.text
        case .command(let words): "command \(words)"
        case .switchRelay(let device, let isOn, let isForced): "switch \(device) \(isOn), forced \(isForced)"
        case .renewTimer(let device): "renew \(device)"
        case .defaultTimer(let device, let order): "timer of \(device): \(order)"
        case .askRelay(let device): "ask \(device)"
        case .askSensor(let series): "ask \(series)"
        case .audit(let line): "audit \(line.device) \(line.text) for \(line.source)"
        case .duties(.cutOff(let isCutOff)): "cut off \(isCutOff)"
        // The others only repeat the readiness of the relays, once a second.
        case .duties: nil
        case .answer(let ticket, let refusal): "answer \(ticket) \(refusal?.description ?? "ok")"
        }
    }

    private static func hash(of bytes: [UInt8]) -> String { String(bytes.hexText.stableHash, radix: 36) }
}
