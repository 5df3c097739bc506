import Duties
import Model

/// One `[[control]]`.
package struct ControlRule: Hashable, Sendable {
    package enum Limit: Hashable, Sendable {
        case number(Double)
        /// `BUCKET/KEY`.
        case state(String)

        /// Reads the value of a key. People write setpoints by hand, also with a decimal comma.
        package static func number(in text: String) -> Double? {
            let words = text.split(whereSeparator: \.isWhitespace)
            guard words.count == 1, words[0].allSatisfy({ $0.isNumber || "+-.,".contains($0) }) else { return nil }
            // 1,000 may be a thousand.
            guard words[0].split(separator: ",").dropFirst().first?.count != 3 else { return nil }
            return Double(words[0].replacing(",", with: ".")).flatMap { $0.isFinite ? $0 : nil }
        }
    }

    package struct Limits: Hashable, Sendable {
        package let on: Limit
        package let off: Limit
        /// `true` for heating and filling: on below one limit, and off above the other.
        package let raisesValue: Bool

        package init(on: Limit, off: Limit, raisesValue: Bool) {
            self.on = on
            self.off = off
            self.raisesValue = raisesValue
        }
    }

    package let name: String
    package let device: String
    /// `DEVICE/METRIC`; `nil` if it has only a schedule.
    package var series: String?
    package var limits: Limits?
    package var schedule: Schedule?
    /// An older reading counts as silence.
    package var maximumAge = Duration.seconds(600)
    package var longestRun: Duration?
    /// The pause after the longest run.
    package var rest = Duration.zero
    /// `nil` for the safe state of the relay.
    package var safeLevel: Bool?

    package init(name: String, device: String) {
        self.name = name
        self.device = device
    }

    /// The keys of shared state that it reads, each as `BUCKET/KEY`.
    package var stateKeys: [String] {
        [limits?.on, limits?.off].compactMap { if case .state(let key) = $0 { key } else { nil } }
    }

    /// Marks its readings in messages, for gateways of earlier versions.
    var id: DutyID { Duty("control \(name)", variant: series ?? "").id }
}
