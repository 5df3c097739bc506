import Environment
import HTTPAPI
import Model

/// Adds the readings of the other gateways to a tail. It asks them, because a gateway copies only some logs of a large
/// cluster, and its copies include old history.
struct PeerTails: Sendable {
    /// A peer queues about 2,000 readings between two questions.
    private static let interval: Duration = .milliseconds(200)

    let context: GatewayContext
    let globs: [Glob]
    /// Identifies the follower at the peers.
    private let follower: UInt64 = .random(in: .min ... .max)

    /// Passes on the peers' lines until the task is cancelled. A peer that hangs delays no other.
    func run(append: @escaping @Sendable ([UInt8]) -> Void) async {
        await withTaskGroup(of: Void.self) { group in
            var followed = Set<String>()
            repeat {
                for peer in context.calls.livePeers where followed.insert(peer).inserted {
                    group.addTask { await follow(peer, append: append) }
                }
            } while await pause()
        }
    }

    private func follow(_ peer: String, append: ([UInt8]) -> Void) async {
        var hasAnswered = true
        repeat {
            let answer = try? await context.calls.ask(peer, .tail(follower: follower, globs: globs.map(\.pattern)))
                .get()
            for line in (answer ?? []).split(separator: UInt8(ascii: "\n")) { append(Array(line)) }
            if exchange(&hasAnswered, with: answer != nil), answer == nil {
                var note = JSONWriter()
                note.object {
                    $0.member("note", "gateway \(peer) does not answer, so its readings may be missing here")
                }
                append(note.bytes)
            }
        } while await pause()
    }

    private func pause() async -> Bool { (try? await context.clock.sleep(for: Self.interval)) != nil }
}
