import Firmware
import Model
import Rules

/// What happens at a site, and what its owner must see. `Tests/Cases/README.md` describes the file.
package struct Case: Sendable {
    /// A trouble that can end.
    enum Trouble: Sendable {
        /// Of `site`, `boards`, `first board` or a device.
        case powerCut(String)
        /// The name is that of a device, `wifi`, or a ``Site/Outage``.
        case disconnection(String)
        /// The name is `gateways`, or that of a bridge.
        case stop(String)
        case killedGateways
        case readOnlyCards
        /// The first board never returns.
        case destroyedBoard
    }

    /// Messages of a sender without a model. `{n}` counts them from 1, and `{time}` is the sender's clock.
    struct Burst: Sendable {
        let publication: Publication
        var count: Int = 1
        var pause: Duration = .zero
        /// The sender's time in its first message, and the step to the next.
        var clock: (first: Duration, step: Duration)
    }

    enum Action: Sendable {
        case handle(Handling, device: String)
        /// Without a length, it lasts.
        case trouble(Trouble, length: Duration?)
        /// The next report of the device gets lost.
        case lose(device: String)
        case publish(Burst)
        case order([String], device: String)
        /// The owner adds this to the configuration, and reloads.
        case edit(String)
    }

    /// What must be stored of a series. Times may be off by two seconds.
    struct Readings: Sendable {
        var values: [Value]?
        var times: [Duration]?
        var count: Int?
        var first: Duration?
        var last: Duration?
        /// The newest value, within a twentieth.
        var about: Double?
    }

    enum Expectation: Sendable {
        /// From the time of its step.
        case relay(String, isOn: Bool, until: Duration)
        case state(of: String, ShownState)
        case readings(of: String, Readings)
        /// The messages since the previous such step. Others may only be of the kinds `besides`.
        case phone([PhonePattern], besides: [PhonePattern])
    }

    struct Step: Sendable {
        enum Content: Sendable {
            case action(Action)
            case expectation(Expectation)
        }

        let at: Duration
        let content: Content
        /// In its file.
        var line: Int = 0

        /// The end of all that it does or watches.
        var end: Duration {
            switch content {
            case .action(.trouble(_, let length?)): at + length
            case .action(.publish(let burst)): at + burst.pause * (burst.count - 1)
            case .expectation(.relay(_, _, let until)): until
            default: at
            }
        }
    }

    package let name: String
    /// The owner's part of `covey.toml`.
    var configuration: String
    var equipment: [Equipment] = []
    var hasRemoteBroker: Bool = false
    /// The ways in which it runs.
    package internal(set) var variants: [Variant] = Variant.allCases
    /// In the order of their times.
    var steps: [Step] = []

    package var length: Duration { steps.map(\.end).max() ?? .zero }
}

/// A way to run a case. Raw values are the words in its file, and in the list of failures.
package enum Variant: String, CaseIterable, Sendable {
    case oneBoard = "one-board"
    case twoBoards = "two-boards"
    /// The gateway of a single board restarts.
    case restart
    /// One of two boards loses its power for good: that with the devices' broker.
    case failover

    var boards: Int { self == .oneBoard || self == .restart ? 1 : 2 }

    /// The variant that it disturbs; `nil` if it is one of those.
    package var undisturbed: Variant? {
        switch self {
        case .oneBoard, .twoBoards: nil
        case .restart: .oneBoard
        case .failover: .twoBoards
        }
    }
}

/// Describes a notification: `active ALARM`, `cleared ALARM`, `history ALARM`, `fault` or `fault ended`. After a colon
/// come words that its text must have.
struct PhonePattern: Sendable {
    let kind: String
    let words: [Substring]

    init(_ text: String) {
        let parts = text.split(separator: ": ", maxSplits: 1)
        kind = String(parts.first ?? "")
        words = parts.dropFirst().flatMap { $0.split(separator: " ") }
    }

    static func kind(of members: [String: String]) -> String {
        let (alarm, state) = (members["alarm"] ?? "", members["state"] ?? "")
        return alarm == "(faults)" ? (state == "cleared" ? "fault ended" : "fault") : "\(state) \(alarm)"
    }

    func matches(_ members: [String: String]) -> Bool {
        Self.kind(of: members) == kind && words.allSatisfy { members["text"]?.contains($0) == true }
    }
}

/// Mistakes on the way of a message that the cases must detect.
package enum MessageBug: String, CaseIterable, Sendable {
    /// A will ends no value.
    case willIgnored
    /// The cached states of a bridge count as new.
    case replayUnnoticed
    /// No question reaches its sensor.
    case questionsLost
}
