import HTTPAPI
import Model
import Settings
import Synchronization

/// The TLS listener of `covey web`. It is open while the cluster has credentials for it.
///
/// | key in the bucket | value |
/// |---|---|
/// | `TIME RANDOM` | ``WebCredentials``, a ``PhoneToken`` or a ``PageAddress`` that were made at this time, in milliseconds |
/// | `TIME revoked` | empty. All earlier credentials are invalid, also those that its gateway did not know |
///
/// Gateways that were separated may each have made credentials. Then all their tokens are valid, and the oldest
/// certificate is shown.
final class WebListener: Sendable {
    /// All that is valid, the oldest first.
    struct Grants: Equatable {
        var credentials: [WebCredentials] = []
        var phones: [PhoneToken] = []

        /// `nil` if the page is closed.
        fileprivate func access() throws -> Access? {
            guard let oldest = credentials.first else { return nil }
            return Access(
                readTokens: credentials.map(\.readToken) + phones.filter { !$0.mayControl }.map(\.token),
                controlTokens: credentials.map(\.controlToken) + phones.filter(\.mayControl).map(\.token),
                holders: Dictionary(phones.map { ($0.token, $0.name) }) { $1 }, tls: try oldest.tls())
        }
    }

    enum State: Equatable {
        case closed
        case open(Grants)
        case failed(String)
    }

    let address: HostPort
    let setupLink: SetupLink
    private static let revocation = "revoked"
    private let page: PageAddress
    private let bucket: BuiltInBucket
    private let current = Mutex(State.closed)

    init(address: HostPort, credentials: BuiltInBucket, setupLink: SetupLink, page: PageAddress) {
        self.page = page
        self.setupLink = setupLink
        self.address = address
        bucket = credentials
    }

    var state: State { current.withLock(\.self) }

    /// Returns the faults of the certificate that clients get.
    func conditions(at now: UnixTime) -> [Condition] {
        guard case .open(let grants) = state, let expiry = grants.credentials.first?.expiry(at: now) else { return [] }
        return [expiry]
    }

    /// Follows the credentials. A change ends all connections, so that a revoked token keeps no stream.
    ///
    /// - Parameter serve: Listens with this access until it is cancelled, and calls `ready` once clients are served.
    func run(
        serve: @escaping @Sendable (Access, _ ready: @escaping @Sendable () -> Void) async throws -> Void
    ) async throws {
        let (changes, change) = AsyncStream.makeStream(of: Result<Grants, any Error>.self)
        let follower = Task {
            do { try await bucket.follow { change.yield(.success(try await grants())) } } catch {
                change.yield(.failure(error))
            }
        }
        defer { follower.cancel() }
        var served = Grants()
        var server: Task<Void, Never>?
        var failure: (any Error)?
        for await result in changes {
            guard case .success(let wanted) = result else {
                if case .failure(let error) = result { failure = error }
                break
            }
            guard wanted != served else { continue }
            server?.cancel()
            await server?.value
            // Whoever signs everybody out, on any gateway, means the set-up link too.
            if served.credentials.contains(where: { !wanted.credentials.contains($0) }) { setupLink.revoke() }
            served = wanted
            current.withLock { $0 = .closed }
            server = Task {
                do {
                    guard var access = try wanted.access() else { return }
                    access.setupToken = { self.setupLink.token }
                    try await serve(access) { self.current.withLock { $0 = .open(wanted) } }
                } catch {
                    change.yield(.failure(error))
                }
            }
        }
        server?.cancel()
        await server?.value
        current.withLock { $0 = failure.map { .failed("\($0)") } ?? .closed }
        if let failure, !Task.isCancelled { throw failure }
    }

    func grants() async throws(APIError) -> Grants {
        let entries = try await bucket.entries()
        let grants = Self.grants(in: entries)
        page.update(from: entries, isOpen: !grants.credentials.isEmpty)
        return grants
    }

    /// Records the host of the link that people have got.
    func record(host: String, now: UnixTime) async throws(APIError) {
        let old = try await bucket.entries().filter { PageAddress.host(in: $0.text) != nil }
        guard old.map(\.text) != [PageAddress.entry(for: host)] else { return }
        try await change(revokes: false, adding: PageAddress.entry(for: host), now: now)
        for entry in old { try await bucket.set(entry.key, to: nil) }
    }

    static func grants(in entries: [(key: String, text: String)]) -> Grants {
        let revoked = entries.filter { $0.key.hasSuffix(Self.revocation) }.map { Self.time(of: $0.key) }.max() ?? 0
        let valid = entries.filter { Self.time(of: $0.key) >= revoked }.sorted {
            Self.time(of: $0.key) < Self.time(of: $1.key)
        }
        return Grants(
            credentials: valid.compactMap { WebCredentials($0.text) }, phones: valid.compactMap { PhoneToken($0.text) })
    }

    /// Returns `false` if no phone has that name.
    func revoke(phone name: String) async throws(APIError) -> Bool {
        let keys = try await bucket.entries().filter { PhoneToken($0.text)?.isNamed(name) == true }.map(\.key)
        for key in keys { try await bucket.set(key, to: nil) }
        return !keys.isEmpty
    }

    /// Revokes all earlier credentials if `revokes`, and adds the stored form of new ones. Without any, the listeners
    /// close.
    func change(revokes: Bool, adding new: String?, now: UnixTime) async throws(APIError) {
        let old = try await bucket.entries()
        // Later than all that is known, even if the clock is behind.
        let time = max(now.rawValue, (old.map { Self.time(of: $0.key) }.max() ?? 0) + 1)
        do {
            if revokes { try await bucket.set("\(time) \(Self.revocation)", to: "") }
        } catch {
            throw APIError(
                error.code, "the old codes are not revoked: \(error.message)",
                hint: "fix the cause, then repeat the command"
            )
        }
        if let new { try await bucket.set("\(time) \(UInt32.random(in: .min ... .max))", to: new) }
        for entry in old where revokes { try await bucket.set(entry.key, to: nil) }
    }

    private static func time(of key: String) -> Int64 { Int64(key.prefix(while: \.isNumber).prefix(16)) ?? 0 }

    /// Waits until the listener has the present credentials. Throws the reason if it has not after some seconds.
    func waitUntilCurrent() async throws(APIError) -> Grants {
        for _ in 0..<250 {
            let wanted = try await grants()
            if state == .open(wanted) { return wanted }
            if case .open = state {} else if wanted.credentials.isEmpty { return wanted }
            guard (try? await Task.sleep(for: .milliseconds(20))) != nil else { break }
        }
        guard case .failed(let reason) = state else {
            throw APIError(.unavailable, "the web UI's listener is not ready", hint: "try again")
        }
        throw APIError(
            .unavailable, "the change applies to the cluster, but this gateway cannot serve the web UI: \(reason)",
            hint: "set another `web_listen` in [api], and restart the gateway")
    }
}
