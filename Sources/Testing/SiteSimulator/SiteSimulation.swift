import Duties
import Model
import SiteVersions
import StateSimulator

/// The duties and site files of two to five gateways. One seed gives one history. The rules run in the main simulator,
/// with its plant.
///
/// The machines are those of the daemon. This file connects them with the network and the card;
/// `SiteSimulation+Episodes.swift` has the faults and the properties.
package final class SiteSimulation {
    /// Mistakes between the machines and their environment that the properties must detect.
    package enum PlantedBug: String, CaseIterable, Sendable {
        case workGoesOnAfterDuty
        case failuresNotReported
        case reportsOfDeadReplayed
        case dutiesForgottenOnReturn
        case versionNotTransferred
        case ownVersionPreferred
    }

    /// The membership's time to a death.
    private static let deathTime = Duration.seconds(9)

    let scheduler: Scheduler
    let bug: PlantedBug?
    let boards: [SimulatedBoard]
    var hasFaults = false
    var violations: [String] = []
    private let trace: ((String) -> Void)?

    private(set) var takeovers = 0
    var lastPoll = Duration.zero

    /// - Returns: The first violated property, with its details.
    package static func run(
        seed: UInt64, bug: PlantedBug? = nil, trace: ((String) -> Void)? = nil
    ) -> (takeovers: Int, violation: String?) {
        let simulation = SiteSimulation(seed: seed, bug: bug, trace: trace)
        simulation.runEpisodes(seed: seed)
        simulation.scheduler.finish()
        return (simulation.takeovers, simulation.violations.first.map { "seed \(seed): \($0)" })
    }

    private init(seed: UInt64, bug: PlantedBug?, trace: ((String) -> Void)?) {
        self.bug = bug
        self.trace = trace
        scheduler = Scheduler(seed: seed)
        boards = (0..<scheduler.pick([2, 3, 3, 3, 4, 5])).map(SimulatedBoard.init)
    }

    func note(_ text: @autoclosure () -> String) { trace?("\(scheduler.now.text): \(text())") }

    private func now(_ board: SimulatedBoard) -> Duration { scheduler.now + board.clockOffset }

    private var wall: UnixTime { UnixTime(scheduler.now.nanoseconds / 1_000_000) }

    // MARK: Processes

    func start(_ board: SimulatedBoard) {
        guard board.process == nil else { return }
        note("\(board.name) starts")
        board.clockOffset = scheduler.time(upTo: .seconds(100)) - scheduler.now
        let process = SimulatedBoard.Process(
            duties: DutyMachine(
                name: board.name, run: scheduler.random(), isAlone: bug == .dutiesForgottenOnReturn, now: now(board)),
            versions: VersionMachine(stored: board.versions.map(\.header)))
        board.process = process
        step(board, versions: .held(board.trial.held))
        configure(board)
        repeating(on: board, every: .milliseconds(250)) { [self] in
            step(board, duties: .tick)
            step(board, versions: .tick)
            perform(
                board.trial.advance(inUse: process.applied, for: scheduler.now - process.configuredAt, setup: .settled),
                on: board)
        }
        repeating(on: board, every: .seconds(1)) { [self] in
            updateMembers(of: board, process)
            poll(from: board, process)
        }
    }

    func cutPower(_ board: SimulatedBoard) {
        note("\(board.name) loses its power")
        board.process = nil
        board.pausedUntil = .zero
    }

    /// Runs `action` unless the process has ended by then.
    private func on(_ board: SimulatedBoard, after delay: Duration, _ action: @escaping () -> Void) {
        guard let process = board.process else { return }
        scheduler.after(delay) { [self] in
            guard board.process === process else { return }
            guard board.pausedUntil <= scheduler.now else {
                return on(board, after: board.pausedUntil - scheduler.now, action)
            }
            action()
        }
    }

    private func repeating(on board: SimulatedBoard, every interval: Duration, _ action: @escaping () -> Void) {
        on(board, after: interval + scheduler.time(upTo: .milliseconds(10))) { [self] in
            action()
            repeating(on: board, every: interval, action)
        }
    }

    // MARK: Network

    private func updateMembers(of board: SimulatedBoard, _ process: SimulatedBoard.Process) {
        let others = boards.filter { $0 !== board }
        for other in others {
            if other.process != nil, !other.cutFrom.contains(board.index), other.pausedUntil <= scheduler.now {
                process.unreachableSince[other.name] = nil
                if !process.alive.contains(other.name), scheduler.chance(percent: hasFaults ? 50 : 100) {
                    process.alive.append(other.name)
                }
            } else if bug != .reportsOfDeadReplayed {
                let since = process.unreachableSince[other.name] ?? scheduler.now
                process.unreachableSince[other.name] = since
                if scheduler.now - since > Self.deathTime { process.alive.removeAll { $0 == other.name } }
            }
        }
        step(board, duties: .peers(alive: process.alive.sorted(), known: others.map(\.name)))
        step(board, versions: .peers(alive: process.alive.sorted()))
    }

    /// During faults a message may be lost with its stream, or wait for a retransmission.
    private func transmit(from board: SimulatedBoard, to peer: String, _ receive: @escaping (SimulatedBoard) -> Void) {
        guard let other = boards.first(where: { $0.name == peer }), !board.cutFrom.contains(other.index),
            !(hasFaults && scheduler.chance(percent: 1))
        else { return }
        let isStalled = hasFaults && scheduler.random() % 500 == 0
        let delay = scheduler.time(upTo: isStalled ? .seconds(8) : .milliseconds(20))
        let arrival = max(scheduler.now + delay, (board.lastArrival[other.index] ?? .zero) + .nanoseconds(1))
        board.lastArrival[other.index] = arrival
        on(other, after: arrival - scheduler.now) {
            if other.process?.alive.contains(board.name) ?? false { receive(other) }
        }
    }

    // MARK: Duties

    private func step(_ board: SimulatedBoard, duties event: DutyMachine.Event) {
        guard let process = board.process else { return }
        for directive in process.duties.step(event, now: now(board)) {
            switch directive {
            case .send(let bytes, let peer):
                transmit(from: board, to: peer) { [self] in
                    step($0, duties: .message(bytes, from: board.name))
                    if bug == .reportsOfDeadReplayed { replay(bytes, of: board, at: $0) }
                }
            case .begin(let duty):
                note("\(board.name) takes \(duty.name)")
                takeovers += 1
                process.working.insert(duty.id)
            case .end(let duty):
                note("\(board.name) gives up \(duty.name)")
                if bug != .workGoesOnAfterDuty { process.working.remove(duty.id) }
            }
        }
    }

    /// Makes a dead peer's last report look new, by changing its run.
    private func replay(_ report: [UInt8], of peer: SimulatedBoard, at board: SimulatedBoard) {
        on(board, after: .seconds(1)) { [self] in
            guard peer.process == nil else { return }
            let forged = [report[0] &+ 1] + report.dropFirst()
            step(board, duties: .message(forged, from: peer.name))
            replay(forged, of: peer, at: board)
        }
    }

    private func record(_ hasReached: Bool, for duty: DutyID, at board: SimulatedBoard) {
        if bug != .failuresNotReported { step(board, duties: .attempt(duty, hasReached: hasReached)) }
    }

    private func poll(from board: SimulatedBoard, _ process: SimulatedBoard.Process) {
        guard process.working.contains(SiteFile.meter.id) else { return }
        record(board.reachesDevices, for: SiteFile.meter.id, at: board)
        guard board.reachesDevices else { return }
        lastPoll = scheduler.now
    }

    // MARK: Site files

    /// Returns the key of the new version; `nil` if the board is off, or must wait for a newer one.
    @discardableResult
    func apply(_ file: SiteFile, on board: SimulatedBoard) -> SiteVersion.Key? {
        guard let process = board.process, !process.versions.isBehind else { return nil }
        let header = process.versions.nextHeader(id: scheduler.random(), author: board.name, time: wall)
        note("\(board.name) applies \(header.key)")
        if file.refusedBy != board.index { board.trial.hold(header.key, inUse: process.applied) }
        store(SiteVersion(header, text: file.text, files: [:]), on: board)
        return header.key
    }

    private func store(_ version: SiteVersion, on board: SimulatedBoard) {
        guard board.process?.versions.wants(version.header.key) ?? false else { return }
        let key = version.header.key
        if !board.trial.held.contains(key), board.versions.allSatisfy({ $0.header.key < key }) {
            board.trial.watch(key, inUse: board.process?.applied)
        }
        step(board, versions: .held(board.trial.held))
        board.versions.append(version)
        step(board, versions: .stored(version.header))
        configure(board)
    }

    private func perform(_ directive: VersionTrial.Directive?, on board: SimulatedBoard) {
        if case .withdraw(let keys) = directive {
            board.versions.removeAll { keys.contains($0.header.key) }
            for key in keys { step(board, versions: .withdrawn(key)) }
        }
        step(board, versions: .held(board.trial.held))
        if directive != nil { configure(board) }
    }

    /// The next start finds that the process has crashed.
    private func crash(_ board: SimulatedBoard) {
        note("\(board.name) crashes")
        board.process = nil
        perform(board.trial.crashed(), on: board)
    }

    /// The newest version that the board can use.
    func usable(on board: SimulatedBoard) -> SiteVersion? {
        board.versions.filter { SiteFile($0).refusedBy != board.index && board.trial.refusal(of: $0.header.key) == nil }
            .max { $0.header.key < $1.header.key }
    }

    private func configure(_ board: SimulatedBoard) {
        let own = bug == .ownVersionPreferred ? board.versions.last { $0.header.author == board.name } : nil
        guard let process = board.process, let version = own ?? usable(on: board), version.header.key != process.applied
        else { return }
        process.applied = version.header.key
        process.configuredAt = scheduler.now
        if SiteFile(version).isFatal {
            on(board, after: scheduler.time(upTo: .seconds(3))) { [self] in crash(board) }
        }
        step(board, versions: .applied(process.applied, fault: nil))
        step(board, duties: .offer(SiteFile(version).duties))
    }

    private func step(_ board: SimulatedBoard, versions event: VersionMachine.Event) {
        for directive in board.process?.versions.step(event, now: now(board)) ?? [] {
            switch directive {
            case .send(let bytes, let peer):
                transmit(from: board, to: peer) { self.step($0, versions: .message(bytes, from: board.name)) }
            case .remove(let key): board.versions.removeAll { $0.header.key == key }
            case .transfer(let key, let peer):
                guard let bytes = board.versions.first(where: { $0.header.key == key })?.encoded else { break }
                if bug == .versionNotTransferred, key.number > 1 { break }
                transmit(from: board, to: peer) { other in
                    if let version = try? SiteVersion(encoded: bytes) { self.store(version, on: other) }
                }
            }
        }
    }
}
