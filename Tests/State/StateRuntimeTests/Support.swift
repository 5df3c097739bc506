import Glibc
import SharedState
import StateRuntime
import Testing

extension InMemoryNetwork {
    func buckets(_ model: any ConsistencyModel, _ names: [String] = ["a", "b", "c"]) -> [Bucket] {
        names.map { Bucket("test", model: model, store: MemoryStateStore(), transport: transport(for: $0)) }
    }
}

/// A bucket without peers.
func single(_ model: any ConsistencyModel = .eventual, store: any StateStore = MemoryStateStore()) -> Bucket {
    Bucket("test", model: model, store: store, transport: InMemoryNetwork().transport(for: "a"))
}

func code(of body: () async throws -> Void) async -> StateError.Code? {
    do { try await body() } catch { return (error as? StateError)?.code }
    return nil
}

func waitForCancellation() async {
    let never = Signal()
    await never.wait()
    withExtendedLifetime(never) {}
}

/// Happens once.
struct Signal: Sendable {
    private let pair = AsyncStream.makeStream(of: Void.self)

    func send() { pair.continuation.finish() }
    func wait() async { for await _ in pair.stream {} }
}

final class Folder: Sendable {
    let path = "/tmp/covey-state-\(UInt64.random(in: .min ... .max))"

    init() { mkdir(path, 0o700) }
    deinit { _ = system("rm -rf '\(path)'") }
}
