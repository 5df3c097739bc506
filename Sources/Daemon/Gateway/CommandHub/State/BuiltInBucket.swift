import HTTPAPI
import SavedFiles
import SharedState
import StateRuntime
import Supervision
import Synchronization
import TOMLConfiguration

/// An eventually consistent bucket of texts that needs no configuration, and that `covey state` does not show.
///
/// It opens its store and talks to peers only after some gateway of the cluster has written to it. Its name is in
/// parentheses, which the name of a `[[state]]` cannot have.
final class BuiltInBucket: Sendable {
    let hosted: HostedBucket
    private let isInUse: Atomic<Bool>
    private let changes = Atomic(0)
    private let firstUse = Mailbox<Void>(capacity: 1, overflow: .refuse)
    private let turn = AsyncLock()

    init(
        _ name: String, of configuration: GatewayConfiguration, files: DataDirectory, link: PeerChannels,
        log: @escaping CommandHub.Log
    ) {
        let settings = StateConfiguration(builtIn: "(\(name))")
        hosted = HostedBucket(settings, of: configuration, files: files, link: link, log: log)
        isInUse = Atomic(files.isOnDisk(settings.fileName))
    }

    func run() async throws {
        if !isInUse.load(ordering: .relaxed) { _ = try await firstUse.next(upTo: 1) }
        try await hosted.bucket.run()
    }

    /// The first message of a peer is dropped, as the store is not open yet. The peer repeats it.
    func receive(_ message: [UInt8], model: Substring, from peer: String) {
        use()
        hosted.receive(message, model: model, from: peer)
    }

    private func use() {
        if !isInUse.exchange(true, ordering: .relaxed) { _ = firstUse.offer(()) }
    }

    /// The entries, sorted by key. After a start it waits until the store is open.
    func entries() async throws(APIError) -> [(key: String, text: String)] {
        guard isInUse.load(ordering: .relaxed) else { return [] }
        return try await perform(StateRequest(.list, BucketKey(""))).entries.compactMap { entry in
            entry.text.map { (entry.key.description, $0) }
        }
    }

    /// Gives the entries to `update`, which replaces a copy of them. Calls take turns, so that a slow one cannot
    /// replace later entries by earlier ones. Does nothing if the bucket cannot be read.
    func refreshCopy(_ update: ([(key: String, text: String)]) async -> Void) async {
        await turn.enter()
        defer { turn.leave() }
        guard let entries = try? await entries() else { return }
        await update(entries)
    }

    /// Returns when the change is in effect, and durable unless the disk fails. `nil` deletes the key.
    func set(_ key: String, to text: String?) async throws(APIError) {
        use()
        _ = try await perform(StateRequest(text.map { .put($0) } ?? .delete, BucketKey(key)))
    }

    /// Increases with each change, while somebody follows them.
    var revision: Int { changes.load(ordering: .relaxed) }

    /// Calls `body` at once and after each change, until it throws or the task is cancelled.
    func follow(_ body: () async throws -> Void) async throws {
        while let watch = hosted.view.watch(prefix: BucketKey(""), limit: .max) {
            repeat {
                try await body()
                changes.add(1, ordering: .relaxed)
            } while try await watch.changes.next(upTo: .max) != nil
        }
    }

    private func perform(_ request: StateRequest) async throws(APIError) -> StateResponse {
        switch await hosted.bucket.perform(request) {
        case .success(let response): return response
        case .failure(let error):
            throw APIError(
                error.code == .invalid ? .badRequest : error.code == .limit ? .bodyTooLarge : .unavailable, "\(error)")
        }
    }
}
