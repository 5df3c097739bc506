import APIDocuments
import Glibc
import Model

/// A cluster of real gateways on this machine. Each is a process of its own with a real broker. All upload to one
/// receiver, which is closed until ``openSink()``. They use the loopback interface or a ``LabNetwork``.
package final class Fleet: Sendable {
    /// How long the gateways wait for each other. Release builds always have the standard timers.
    package enum Timers: String, Sendable {
        case standard, short
    }

    package let directory: String
    package let members: [Member]
    package let receiver: HTTPReceiver
    package let sinkPort: Int
    /// `nil` on the loopback interface.
    package let network: LabNetwork?
    private let sinkHost: String

    package var keyFile: String { Self.keyFile(in: directory) }

    /// - Parameters:
    ///   - keyless: Members without a file at ``Member/keyFile``.
    ///   - network: A network with at least `count` places. Each member is in the place with its index.
    ///   - parent: The folder in which the gateways' folders are created.
    ///   - ring: The size of each ring.
    ///   - isSeeded: `true` if the configurations contain the addresses of all gateways.
    ///   - storage: Additional lines for `[storage]` in each configuration.
    ///   - cluster: Returns additional lines for `[cluster]` in each configuration. It may create files in the folder.
    package init(
        _ count: Int, acks: Int = 1, window: String = "50 ms", keyless: Set<Int> = [], network: LabNetwork? = nil,
        under parent: String = "/tmp", ring: String = "32 MiB", receiver: HTTPReceiver = HTTPReceiver(),
        isSeeded: Bool = true, storage: [String] = [], timers: Timers = .short,
        cluster: (_ index: Int, _ folder: String) async throws -> [String] = { _, _ in [] }
    ) async throws {
        var template = Array("\(parent)/covey-fleet-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw ChildFailure(description: "no folder in \(parent) can be made") }
        let directory = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        self.directory = directory
        self.network = network
        self.receiver = receiver
        sinkPort = try MosquittoBroker.freePort()
        let sinkHost = network?.address(.outside) ?? "127.0.0.1"
        self.sinkHost = sinkHost
        try await Self.makeKey(at: Self.keyFile(in: directory))
        let seats = try Self.seats(count, network)
        var members: [Member] = []
        for index in 0..<count {
            let member = try Member(index, directory: directory, seat: seats[index], timers: timers)
            if !keyless.contains(index) { try Self.copyKey(in: directory, to: member) }
            try member.configure(
                acks: acks, window: window, ring: ring, seeds: isSeeded ? seats.map(\.address) : [],
                sink: "\(sinkHost):\(sinkPort)", storage: storage, cluster: try await cluster(index, directory))
            try await member.broker.start()
            members.append(member)
        }
        self.members = members
    }

    deinit {
        for member in members { member.process?.send(SIGKILL) }
        // The folder contains only files of this cluster.
        _ = system("rm -rf '\(directory)'")
    }

    private static func seats(_ count: Int, _ network: LabNetwork?) throws -> [Member.NetworkLocation] {
        if let network { return network.places.prefix(count).map { Member.NetworkLocation(in: network, at: $0) } }
        var ports: Set<Int> = []
        while ports.count < count { ports.insert(try MosquittoBroker.freePort()) }
        return ports.sorted().map { Member.NetworkLocation(host: "127.0.0.1", port: $0) }
    }

    private static func keyFile(in directory: String) -> String { directory + "/key" }

    package static func makeKey(at path: String) async throws {
        let made = try ChildProcess(Site.program, ["key", "generate", path])
        guard await made.waitForExit() == .exited(0) else {
            throw ChildFailure(description: made.log.joined(separator: "\n"))
        }
    }

    private static func copyKey(in directory: String, to member: Member) throws {
        guard system("cp -p '\(keyFile(in: directory))' '\(member.keyFile)'") == 0 else {
            throw ChildFailure(description: "the key cannot be copied to \(member.keyFile)")
        }
    }

    /// Starts all gateways. Returns when the cluster has settled.
    package func start() async throws {
        for member in members { try await member.start() }
        try await waitUntilSettled()
    }

    /// Returns when, in one round, each gateway sees all others alive and gets their answers. Until then, messages may
    /// overtake the news of their senders, so tests begin to count from here.
    ///
    /// - Parameter running: The gateways that run; `nil` for all.
    package func waitUntilSettled(_ running: [Member]? = nil) async throws {
        let running = running ?? members
        do {
            try await until("the cluster has settled") {
                for member in running {
                    guard try await member.peers().count(where: { $0.state == .alive }) == running.count - 1,
                        try await member.gateways().count(where: \.hasAnswered) == running.count
                    else { return false }
                }
                return true
            }
        } catch {
            // The cause may be in the log of any member.
            throw WaitTimeout(description: "\(error)\n" + lastLogLines)
        }
    }

    /// The last lines of all logs.
    package var lastLogLines: String {
        members.flatMap { ["-- \($0.name)"] + ($0.process?.log ?? []).suffix(20) }.joined(separator: "\n")
    }

    /// Returns when `count` distinct readings have arrived.
    package func waitForReadings(_ count: Int, within limit: Duration = hangLimit) async throws {
        try await receiver.waitForReadings(count, within: limit)
    }

    package func openSink() async throws { try await receiver.start(host: sinkHost, port: sinkPort) }

    package func end() async {
        for member in members {
            _ = await member.process?.terminate()
            await member.broker.stop()
        }
        await receiver.stop()
        await network?.remove()
    }

    /// Counts the messages that a broker acknowledged and the receiver lacks, and those that it has more than once.
    package func compare() -> (missing: Int, doubled: Int) {
        var seen: [String: [Int: Int]] = [:]
        for reading in receiver.readings() {
            if case .number(let number) = reading.value {
                seen[reading.device, default: [:]][Int(number), default: 0] += 1
            }
        }
        var missing = 0
        var doubled = 0
        for member in members {
            let got = seen[member.device] ?? [:]
            missing += member.publisher.acknowledgedNumbers.filter { got[$0] == nil }.count
            doubled += got.values.filter { $0 > 1 }.count
        }
        return (missing, doubled)
    }

    package var acknowledged: Int { members.reduce(0) { $0 + $1.publisher.acknowledged } }
}
