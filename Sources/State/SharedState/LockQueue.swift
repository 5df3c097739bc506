// Pure.

/// The clients that wait for a lock, in the order of their arrival. It is a text of their ids at a key beside the
/// lock's.
///
/// The queue only decides who tries first. Clients of earlier versions ignore it, and the lock is safe without it.
package struct LockQueue: Sendable {
    package let key: BucketKey
    private(set) var ids: [String] = []
    private var revision: String?

    package init(of lock: BucketKey) { key = BucketKey(lock.description + " (waiting)") }

    package mutating func update(to entry: StateEntry?) {
        ids = (entry?.text ?? "").split(separator: " ").map(String.init)
        revision = entry?.revision
    }

    /// All of them if `id` is not in the queue.
    func ids(before id: String) -> [String] { Array(ids.prefix { $0 != id }) }

    func request(adding id: String) -> StateRequest { request(writing: ids + [id]) }

    /// `nil` if none of them is in the queue.
    package func request(removing gone: [String]) -> StateRequest? {
        ids.contains(where: gone.contains) ? request(writing: ids.filter { !gone.contains($0) }) : nil
    }

    private func request(writing ids: [String]) -> StateRequest {
        StateRequest(
            ids.isEmpty ? .delete : .put(ids.joined(separator: " ")), key, if: revision.map { .revision($0) } ?? .absent
        )
    }
}
