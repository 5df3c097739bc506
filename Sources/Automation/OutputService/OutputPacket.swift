import Environment
package import GPIOLines
import Model
package import Outputs

/// One output line as configured.
package struct OutputSettings: Hashable, Sendable {
    package let name: String
    package let line: GPIOSettings
    package let rules: OutputRules

    package init(name: String, line: GPIOSettings, rules: OutputRules) {
        self.name = name
        self.line = line
        self.rules = rules
    }

    /// Equal in both processes if they have read the same settings.
    var fingerprint: UInt64 {
        var parts = [line.chip, line.line.description, String(line.activeLow), String(rules.safeLevel)]
        parts += [rules.minimumOn, rules.minimumOff].map(FingerprintText.duration)
        parts.append(FingerprintText.list(rules.interlock))
        // The service of an earlier version has no pause.
        if rules.interlockPause != .zero { parts.append(FingerprintText.duration(rules.interlockPause)) }
        return parts.joined(separator: " ").stableHash
    }
}

/// A message between the gateway and the output service: fields with tabs between them. Each output has a connection.
enum OutputPacket {
    case open(String, fingerprint: UInt64)
    case heartbeat
    /// Both processes have the same monotonic clock.
    case perform(ticket: UInt64, verb: String, argument: String?, before: MonotonicInstant)
    /// Off, whatever `min_on` says. The service of an earlier version ends the connection instead, which has the same
    /// effect.
    case stop(ticket: UInt64)
    /// The gateway has started without outputs, so the service should read the configuration again.
    case release

    /// `changedAt` is missing if the line has had this level since it was requested, and from earlier versions.
    case level(Bool, changedAt: MonotonicInstant?)
    /// With a refusal, the line has not changed.
    case result(ticket: UInt64, refusal: CommandRefusal?)
    case closed(String)

    var text: String {
        switch self {
        case .open(let name, let fingerprint): "open\t\(fingerprint)\t\(name)"
        case .heartbeat: "heartbeat"
        case .release: "release"
        case .perform(let ticket, let verb, let argument, let before):
            "perform\t\(ticket)\t\(before.nanoseconds)\t\(verb)\t\(argument ?? "")"
        case .stop(let ticket): "stop\t\(ticket)"
        case .level(let level, let time): "level\t\(level ? 1 : 0)\t\(time.map { String($0.nanoseconds) } ?? "")"
        case .result(let ticket, let refusal):
            "result\t\(ticket)\t\(refusal?.description ?? "")\t\(refusal?.awaitedTime?.rawValue ?? "")"
        case .closed(let reason): "closed\t\(reason)"
        }
    }

    init?(_ text: String) {
        let fields = text.split(separator: "\t").map(String.init)
        switch (fields.first, fields.dropFirst().first.flatMap { UInt64($0) }, fields.count) {
        case ("open", let fingerprint?, 3): self = .open(fields[2], fingerprint: fingerprint)
        case ("heartbeat", _, _): self = .heartbeat
        case ("release", _, _): self = .release
        case ("perform", let ticket?, 4...):
            self = .perform(
                ticket: ticket, verb: fields[3], argument: fields.dropFirst(4).first,
                before: MonotonicInstant(nanoseconds: Int64(fields[2]) ?? 0))
        case ("stop", let ticket?, _): self = .stop(ticket: ticket)
        case ("level", let level?, _):
            let time = fields.dropFirst(2).first.flatMap { Int64($0) }
            self = .level(level == 1, changedAt: time.map { MonotonicInstant(nanoseconds: $0) })
        case ("result", let ticket?, _):
            let time = fields.dropFirst(3).first.flatMap(CommandRefusal.MinimumTime.init)
            self = .result(
                ticket: ticket, refusal: fields.dropFirst(2).first.map { CommandRefusal($0, awaiting: time) })
        case ("closed", _, 2...): self = .closed(fields[1])
        default: return nil
        }
    }
}
