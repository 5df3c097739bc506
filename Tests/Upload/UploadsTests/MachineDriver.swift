import Environment
import Model

@testable import Uploads

/// Drives one machine step by step, and records its time, sends and directives.
struct MachineDriver {
    var machine: UploadMachine
    var now = MonotonicInstant(nanoseconds: 0)
    var random = SeededRandom(seed: 7)
    /// Sends without an answer, in the order of their start.
    var open: [SendRequest] = []
    var sent: [SendRequest] = []
    var wake: MonotonicInstant?
    var alarms: [String] = []
    var recoveries: [String] = []
    var refused: [Offset] = []
    var finished: [LogID] = []
    var progressed: [LogID] = []
    var completed: [CompletedRange] = []

    init(_ change: (inout UploadSettings) -> Void = { _ in }) {
        var settings = UploadSettings()
        settings.chunkReadings = 8
        // As on a link that has proved to be fast.
        settings.initialWindow = .max
        change(&settings)
        machine = UploadMachine(settings: settings)
    }

    mutating func step(_ event: UploadEvent) {
        for directive in machine.step(event, now: now, using: &random) {
            switch directive {
            case .send(let request):
                open.append(request)
                sent.append(request)
            case .wake(let at): wake = at
            case .completed(let settled): self.completed.append(settled)
            case .progressChanged(let log): progressed.append(log)
            case .refused(let readings): refused += readings.map(\.offset)
            case .logFinished(let log): finished.append(log)
            case .alarm(let text): alarms.append(text)
            case .recovered(let text): recoveries.append(text)
            }
        }
    }

    mutating func openCurrent(_ log: LogID, _ end: UInt64) {
        step(.opened(log, end: Offset(end), ready: Offset(end), isCurrent: true))
    }

    mutating func openOld(_ log: LogID, _ end: UInt64) {
        step(.opened(log, end: Offset(end), ready: Offset(end), isCurrent: false))
        step(.closed(log))
    }

    mutating func extend(_ log: LogID, _ end: UInt64, ready: UInt64? = nil) {
        step(.extended(log, end: Offset(end), ready: Offset(ready ?? end)))
    }

    mutating func advance(_ duration: Duration) {
        now = now.advanced(by: duration)
        step(.tick)
    }

    /// Advances to the time of the latest `wake` directive and ticks.
    mutating func advanceToWake() {
        guard let wake else { return }
        now = max(now, wake)
        step(.tick)
    }

    mutating func answer(_ outcome: SendOutcome) {
        guard !open.isEmpty else { return }
        let request = open.removeFirst()
        step(.sendFinished(request.id, outcome))
    }

    /// Answers all sends: refuses those with a poison reading of log A and accepts the others. Returns the number of
    /// answers.
    @discardableResult
    mutating func drain(poison: Set<UInt64> = [], limit: Int = 100_000) -> Int {
        var answers = 0
        while !open.isEmpty, answers < limit {
            let holdsPoison = open[0].log == logA && offsets(open[0].range).contains { poison.contains($0) }
            answer(holdsPoison ? .refused(reason: "bad reading") : .accepted)
            answers += 1
        }
        return answers
    }

    /// Answers sends and advances the time until the machine is idle.
    mutating func runUntilIdle(poison: Set<UInt64> = []) {
        for _ in 0..<10_000 {
            drain(poison: poison)
            guard let wake, wake > now else { return }
            advanceToWake()
        }
    }
}

let logA = LogID(0xA)
let logB = LogID(0xB)
let logC = LogID(0xC)

func span(_ low: UInt64, _ high: UInt64) -> Range<Offset> { Offset(low)..<Offset(high) }
func offsets(_ range: Range<Offset>) -> Range<UInt64> { range.lowerBound.rawValue..<range.upperBound.rawValue }
let down = SendOutcome.unavailable(reason: "connection refused", retryAfter: nil)
