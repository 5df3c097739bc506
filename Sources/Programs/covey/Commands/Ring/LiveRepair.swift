import Console
import ControlClient
import Glibc
import Model
import RingTools

/// `covey ring repair` for a running gateway: orders the repair, then shows its progress while the gateway reads the
/// ring and restores damaged readings from peers.
struct LiveRepair {
    let client: DaemonClient
    /// Longest wait for the next restored reading.
    let timeout: Duration

    /// Microseconds between two requests for the progress.
    private static let pause: useconds_t = 500_000

    /// Returns `true` if no readings are missing at the end.
    func run() throws -> Bool {
        Progress.begin("waiting for the daemon")
        var pass = try Pass(client.post("/v1/ring/repair"))
        while pass.isUnderWay {
            Progress.update { pass.line }
            usleep(Self.pause)
            pass = try ask().pass
        }
        if let reason = pass.reason { throw Failure(.unhealthy, "the ring was not read to its end: \(reason)") }
        pass = try waitForPeers(pass)
        Progress.end()
        let (ring, last) = try ask()
        let output = Output()
        for line in summary(last, ring) { try output.line(line) }
        try output.flush()
        return last.missing == 0 && last.unanswered == 0
    }

    private func waitForPeers(_ first: Pass) throws -> Pass {
        var pass = first
        guard pass.missing > 0 else { return pass }
        guard let covey = try client.document("/v1/status")["covey"], covey != .null else {
            printMessage("this gateway is not in a cluster: no peer can restore readings")
            return pass
        }
        var end = ContinuousClock.now.advanced(by: timeout)
        while pass.missing > 0, ContinuousClock.now < end {
            Progress.update { pass.line }
            usleep(Self.pause)
            let next = try ask().pass
            if next.missing < pass.missing { end = ContinuousClock.now.advanced(by: timeout) }
            pass = next
        }
        // Checked last: a gateway that has just started may not have found its peers earlier.
        let isAlone = try !client.document("/v1/peers").elements.contains { $0["state"]?.string == "alive" }
        if pass.missing > 0, isAlone { printMessage("no other gateway is alive that could restore readings") }
        return pass
    }

    private func ask() throws -> (ring: JSONValue, pass: Pass) {
        let ring = try client.document("/v1/ring")
        guard let repair = ring["repair"], repair != .null else {
            throw Failure(.unhealthy, "the gateway restarted during the repair; run this command again")
        }
        return (ring, try Pass(repair))
    }

    private func summary(_ pass: Pass, _ ring: JSONValue) -> [String] {
        let read = ByteCount(pass.bytes)
        var lines = [
            "\(pass.segments) segments were read, \(read) in use: "
                + "\(pass.damaged) reading\(pass.damaged == 1 ? "" : "s") newly found damaged"
        ]
        if pass.unanswered > 0 {
            lines.append("the disk could not read \(pass.unanswered) segments: their contents are unknown")
        }
        if pass.restored > 0 {
            lines.append("\(pass.restored) reading\(pass.restored == 1 ? " has" : "s have") come back from peers")
        }
        let logs = ring["logs"]?.elements ?? []
        let copies = Self.missing(logs.filter { $0["own"] != .flag(true) }).reduce(0) { $0 &+ $1.count }
        if copies > 0 { lines.append(MissingReadings.copies(Int(copies))) }
        return lines + MissingReadings.lines(Self.missing(logs.filter { $0["own"] == .flag(true) }))
    }

    private static func missing(_ logs: [JSONValue]) -> [MissingReadings] {
        logs.flatMap { log in
            (log["gaps"]?.elements ?? []).filter { $0["reason"]?.string == "damaged" }.map { gap in
                let first = gap["first"]?.integer ?? 0
                return MissingReadings(
                    log: log["log"]?.plain ?? "–", first: first, count: (gap["end"]?.integer ?? first) &- first)
            }
        }
    }
}

/// Progress of the repair, from the daemon's JSON.
private struct Pass {
    let segments: Int64
    let bytes: Int64
    let damaged: Int64
    let unanswered: Int64
    let restored: Int64
    let missing: Int64
    /// The reason if the repair was aborted, else `nil`.
    let reason: String?
    private let read: Int64
    private let state: String

    init(_ repair: JSONValue) throws(Failure) {
        guard let state = repair["state"]?.string else {
            throw Failure(.noDaemon, "the program at this socket is not a covey daemon")
        }
        func count(_ name: String) -> Int64 { repair[name]?.integer ?? 0 }
        self.state = state
        (segments, read, bytes) = (count("segments"), count("segments_read"), count("bytes"))
        (damaged, unanswered) = (count("damaged"), count("unanswered"))
        (restored, missing) = (count("restored"), count("missing"))
        reason = repair["reason"]?.string
    }

    var isUnderWay: Bool { state == "reading" || state == "waiting" }

    var line: String {
        let back = "\(grouped(Int(restored))) restored, \(grouped(Int(missing))) missing"
        switch state {
        case "waiting": return "the disk could not read everything; next try within a minute; \(back)"
        case "done": return "waiting for peers: \(back)"
        default: return "\(read) of \(segments) segments read, \(grouped(Int(damaged))) readings damaged, \(back)"
        }
    }
}
