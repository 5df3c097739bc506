import APIDocuments
import FoundationEssentials
import Glibc
import Posix
import TestKit

/// One of the gateways. Its process can be killed and started again.
final class Node {
    let name: String
    let socket: String
    let pagePort: Int
    private let program: String
    private let directory: String
    private var process: ChildProcess?

    /// Kills the gateway if this program is killed. It is part of util-linux, which every Debian has.
    private static let leash = "/usr/bin/setpriv"

    init(name: String, program: String, directory: String, pagePort: Int) {
        self.name = name
        self.pagePort = pagePort
        self.program = program
        self.directory = directory
        socket = "\(directory)/\(name).sock"
    }

    var isRunning: Bool { process?.isRunning ?? false }
    var processID: pid_t { process?.processID ?? 0 }
    var log: [String] { process?.log ?? [] }
    var isReady: Bool { log.contains { $0.contains("is ready") } }

    func start() throws {
        process = try ChildProcess(
            Self.leash, ["--pdeathsig", "KILL", program, "run", "--config", "\(directory)/\(name).toml"])
    }

    func send(_ signal: Int32) { process?.send(signal) }

    func kill() async {
        await process?.kill()
        process = nil
    }

    /// Stops the gateway, and kills it after half a minute. Returns `nil` if it was killed or never started.
    func stop() async -> ChildProcess.ExitStatus? {
        guard let process else { return nil }
        let force = Task {
            try await Task.sleep(for: .seconds(30))
            process.send(SIGKILL)
        }
        defer { force.cancel() }
        return await process.terminate()
    }

    /// The other gateways as this one sees them; `nil` if it does not answer.
    func peers() async -> [PeerDocument]? { await ask("/v1/peers") }

    func status() async -> StatusDocument? { await ask("/v1/status") }

    /// The gateways that do each duty, as this one sees them; empty if it does not answer.
    func duties() async -> [String: [String]] {
        let document: SiteDocument? = await ask("/v1/site")
        return Dictionary((document?.duties ?? []).map { ($0.name, $0.holders) }) { $1 }
    }

    private func ask<Answer: DocumentValue>(_ target: String) async -> Answer? {
        guard isRunning else { return nil }
        let socket = socket
        let body = await onThread { httpBody(of: target, at: socket) }
        return body.flatMap { try? Answer(parsing: $0) }
    }

    /// The output of `covey` with these arguments, by line.
    func run(_ words: [String]) async throws -> [String] {
        let asked = try ChildProcess(program, words)
        _ = await asked.waitForExit()
        return asked.log
    }

    /// Its own readings on its disk, which are all that it has acknowledged. Call this only while it does not run.
    func onDisk() async throws -> [Tally.Key] {
        struct Line: Decodable {
            let gateway: String
            let log: String
            let offset: Int
        }
        let lines = try await run(["query", "--data-dir", "\(directory)/\(name)", "--format", "json"])
        return lines.compactMap { line in
            let text = line.hasSuffix(",") ? line.dropLast() : Substring(line)
            guard let found = try? JSONDecoder().decode(Line.self, from: Data(text.utf8)), found.gateway == name
            else { return nil }
            return Tally.Key(log: found.log, offset: found.offset)
        }
    }
}

/// Returns the body of a gateway's answer at its socket; `nil` without an answer within three seconds.
private func httpBody(of target: String, at path: String) -> [UInt8]? {
    let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return nil }
    defer { _ = close(descriptor) }
    var timeout = timeval(tv_sec: 3, tv_usec: 0)
    for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
        setsockopt(descriptor, SOL_SOCKET, option, &timeout, socklen_t(MemoryLayout<timeval>.size))
    }
    let connected = UnixAddress(path)?.use { connect(descriptor, $0, $1) }
    let request = Array("GET \(target) HTTP/1.1\r\nHost: covey\r\nConnection: close\r\n\r\n".utf8)
    guard connected == 0, send(descriptor, request, request.count, Int32(MSG_NOSIGNAL)) == request.count
    else { return nil }
    var answer: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 65_536)
    while case let count = recv(descriptor, &buffer, buffer.count, 0), count != 0 {
        guard count > 0 else { return nil }
        answer += buffer[..<count]
    }
    let gap = Array("\r\n\r\n".utf8)
    guard answer.starts(with: Array("HTTP/1.1 200".utf8)), let end = answer.firstRange(of: gap) else { return nil }
    return Array(answer[end.upperBound...])
}
