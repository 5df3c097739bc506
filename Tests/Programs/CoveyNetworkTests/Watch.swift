import APIDocuments
import Synchronization
import TestKit

/// Polls the member lists of all gateways of a fleet, and records how long the sink gets nothing from each site.
final class Watch: Sendable {
    struct Observation: Hashable, Comparable, CustomStringConvertible {
        let observer: String
        let subject: String
        let state: PeerState

        var description: String { "\(observer) saw \(subject) \(state)" }
        static func < (one: Observation, other: Observation) -> Bool { one.description < other.description }
    }

    private struct State {
        var sights: Set<Observation> = []
        var looks: [String: Int] = [:]
        var counts: [String: Int] = [:]
        var grown: [String: ContinuousClock.Instant] = [:]
        var silences: [String: Duration] = [:]
    }

    private let state = Mutex(State())
    private let work = Mutex<Task<Void, Never>?>(nil)

    /// Starts to poll. Gateways that do not answer are polled again.
    init(_ fleet: Fleet) {
        let started = Task { [weak self] in
            await withTaskGroup(of: Void.self) { group in
                for member in fleet.members {
                    group.addTask { await Self.again(every: .milliseconds(500)) { await self?.look(member) } }
                }
                group.addTask { await Self.again(every: .milliseconds(50)) { self?.listen(to: fleet.receiver) } }
            }
        }
        work.withLock { $0 = started }
    }

    /// Stops polling, and returns when that is done.
    func stop() async {
        let work = work.withLock { $0 }
        work?.cancel()
        await work?.value
    }

    /// Member states other than `alive`, once for each observer, subject and state.
    var troubles: [Observation] { state.withLock { $0.sights.filter { $0.state != .alive } }.sorted() }

    /// Gateways that were seen dead, with their observers.
    var deaths: [Observation] { troubles.filter { $0.state == .dead || $0.state == .left } }

    /// Number of answers from each gateway.
    var looks: [String: Int] { state.withLock(\.looks) }

    /// The longest time between two new readings of that device at the sink.
    func silence(of device: String) -> Duration { state.withLock { $0.silences[device] ?? .zero } }

    private static func again(every pause: Duration, _ body: () async -> Void) async {
        while !Task.isCancelled {
            await body()
            try? await Task.sleep(for: pause)
        }
    }

    private func look(_ member: Member) async {
        guard let peers = try? await member.peers() else { return }
        state.withLock { state in
            state.looks[member.name, default: 0] += 1
            for peer in peers {
                state.sights.insert(Observation(observer: member.name, subject: peer.name, state: peer.state))
            }
        }
    }

    private func listen(to receiver: HTTPReceiver) {
        let (counts, now) = (receiver.snapshot().byDevice, ContinuousClock.now)
        state.withLock { state in
            for (device, count) in counts where count != state.counts[device] {
                if let last = state.grown[device] {
                    state.silences[device] = max(state.silences[device] ?? .zero, now - last)
                }
                state.counts[device] = count
                state.grown[device] = now
            }
        }
    }
}
