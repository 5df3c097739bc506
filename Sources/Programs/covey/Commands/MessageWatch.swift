import Console
import ControlClient
import Devices
import Glibc
import Model

/// `covey devices --watch`.
struct MessageWatch {
    let device: String
    let client: DaemonClient
    let asJSON: Bool

    private static let pauseMicroseconds: UInt32 = 250_000

    func run() throws {
        endOnSignal()
        let output = Output()
        var last: Int64?
        while true {
            let messages = try client.document(
                target("/v1/messages", globs: [], [("device", device), ("after", "\(last ?? 0)")]))
            if last == nil { try explainSilence(isEmpty: messages.elements.isEmpty) }
            for message in messages.elements {
                let number = message["number"]?.integer ?? 0
                if let last, last > 0, number > last + 1, !asJSON {
                    try output.line("(\(number - last - 1) messages are not shown)")
                }
                last = number
                for line in asJSON
                    ? [String(decoding: message.payload, as: UTF8.self)] : Self.lines(of: message).map(printable)
                {
                    try output.line(line)
                }
            }
            last = last ?? 0
            try output.flush()
            usleep(Self.pauseMicroseconds)
        }
    }

    private func explainSilence(isEmpty: Bool) throws {
        let entry = try client.document("/v1/devices").elements.first { $0.text("id") == device }
        if let other = entry?["taken_by"]?.string {
            printMessage("the gateway \(other) processes this device now: watch it there")
        } else if ["gpio", "simulated"].contains(entry?.text("driver")) {
            throw Failure(.usage, "this device has no messages; covey tail shows its readings")
        } else if isEmpty {
            printMessage("waiting for the first message; Ctrl-C ends it")
        }
    }

    private static func lines(of message: JSONValue) -> [String] {
        let time = UnixTime(message["t"]?.integer ?? 0)
        let payload = message["payload"]?.string ?? message.text("payload_hex")
        var lines = ["\(time.iso8601)  \(message["bytes"]?.plain ?? "0") bytes  \(message.text("topic"))"]
        lines += payload.split(whereSeparator: \.isNewline).map { "  | " + $0 }
        let readings = message["readings"]?.elements ?? []
        lines += readings.map { reading in
            let own = UnixTime(reading["t"]?.integer ?? 0)
            let notes = [
                reading["unit"]?.string, abs(own.rawValue - time.rawValue) > 1000 ? "at \(own.iso8601)" : nil,
                reading.text("quality") == "good" ? nil : "(\(reading.text("quality")))",
            ]
            return
                (["  stored \(reading.text("metric")) = \(reading["value"]?.plain ?? "")"] + notes.compactMap(\.self))
                .joined(separator: " ")
        }
        var results: [String] = []
        let unlisted = (message["stored"]?.integer ?? 0) - Int64(readings.count)
        if unlisted > 0 { results.append("stored \(unlisted)\(readings.isEmpty ? "" : " more")") }
        for kind in ["dropped", "rejected"] {
            results += (message[kind]?.members ?? []).map { "\(kind) \($0.value.plain) (\($0.name))" }
        }
        if results.isEmpty, readings.isEmpty {
            results = [message["retained"] == .flag(true) ? "not stored, as the broker had retained it" : "no values"]
        }
        return lines + results.map { "  " + $0 } + (message["errors"]?.elements ?? []).map { "  ! " + $0.plain }
    }
}
