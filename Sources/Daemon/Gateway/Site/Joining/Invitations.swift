import Environment
import ClusterLink
import HTTPAPI
import GatewayCore
import GatewayLog
import Logging
import Membership
import Model
import Settings
import Synchronization
import TOMLConfiguration

/// Issues the codes of `covey invite`, and listens for new boards while it has some.
actor Invitations {
    private let site: SiteSurroundings
    private let hasSiteFile: @Sendable () -> Bool
    private var book = InvitationBook()
    /// The port, once the server listens.
    private var listener: Task<Int?, Never>?
    private var server: Task<Void, Never>?
    private var expiry: Task<Void, any Error>?

    init(_ site: SiteSurroundings, hasSiteFile: @escaping @Sendable () -> Bool) {
        self.site = site
        self.hasSiteFile = hasSiteFile
    }

    func issue() async throws(APIError) -> JoinCode {
        guard let cluster = site.context.configuration.cluster, cluster.keyFile != nil,
            let own = await site.context.core.read({ $0.cluster?.setup.address.parts })
        else {
            throw APIError(
                .conflict, "this gateway is in no cluster with a key",
                hint: "run sudo covey invite on a board whose covey.toml is valid; a [cluster] there needs `key_file`")
        }
        guard cluster.certificates == nil else {
            throw APIError(
                .conflict, "this cluster uses certificates of your own CA, which a join token cannot issue",
                hint: "copy them and the key to the new board")
        }
        let secret = (0..<JoinCode.secretBytes).map { _ in UInt8.random(in: .min ... .max) }
        book.add(secret: secret, now: site.clock.uptime)
        let listening = listener ?? Task { await listen(beside: cluster.listen) }
        listener = listening
        expiry = expiry ?? Task { try await closeWhenExpired() }
        guard let port = await listening.value else {
            listener = nil
            throw APIError(.unavailable, "this gateway cannot listen for the new board")
        }
        guard let code = JoinCode(issuer: HostPort(host: own.host, port: port), secret: secret) else {
            throw APIError(
                .conflict, "a join token needs an IP address, not \(own.host)", hint: "set `advertise` in [cluster]")
        }
        return code
    }

    /// Closes the port once no code is remembered.
    private func closeWhenExpired() async throws {
        while !book.isEmpty(now: site.clock.uptime) { try await site.clock.sleep(for: .seconds(1)) }
        close()
    }

    func close() {
        expiry.take()?.cancel()
        server.take()?.cancel()
        listener = nil
    }

    /// Returns the usual port of invitations, or any other if that is in use.
    private func listen(beside cluster: HostPort) async -> Int? {
        for wanted in [ClusterConfiguration.invitationAddress(beside: cluster).port, 0] {
            let (ports, port) = AsyncStream.makeStream(of: Int.self)
            let exchange = ExchangeServer(host: cluster.host, port: wanted) { [self] in await answer($0) }
            server = Task {
                try? await exchange.run { if case .tcp(_, let number) = $0 { port.yield(number) } }
                port.finish()
            }
            for await number in ports { return number }
        }
        return nil
    }

    private func answer(_ body: [UInt8]) async -> Result<[UInt8], APIError> {
        let (keys, own, members) = await site.context.core.read {
            ($0.cluster?.keyRotation?.state.keys, $0.cluster?.setup.address, $0.cluster?.membership.members ?? [])
        }
        guard let keys, let own else {
            return .failure(APIError(.unavailable, "the gateway has not read its key yet"))
        }
        let alive = members.filter(\.state.isPresent)
        let names = [site.gateway] + alive.map(\.identity.name)
        do {
            let attempt = try book.redeem(body, takenNames: names, now: site.clock.uptime)
            // The new board replaces a dead one of its name.
            for member in members where member.state == .dead && member.identity.name == attempt.gateway {
                await site.context.core.handle(.forget(member.node))
            }
            let welcome = Welcome(
                keys: keys.map { $0.bytes.hexText + "\n" }.joined(),
                seeds: ([own] + alive.prefix(7).map(\.address)).map(\.text),
                hasSiteFile: hasSiteFile())
            site.log.line(
                .notice, source: "invitation", burst: 16,
                "gateway \(quoted(attempt.gateway)) has redeemed an invitation")
            return attempt.answer(with: welcome).map { .success($0) }
                ?? .failure(APIError(.badRequest, "the key is invalid"))
        } catch {
            site.log.line(.warning, source: "invitation refused", "an attempt to join is refused: \(error.message)")
            return .failure(error)
        }
    }
}
