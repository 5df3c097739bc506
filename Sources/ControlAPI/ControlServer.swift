import NIOCore

/// The control interface on one endpoint.
package struct ControlServer: Sendable {
    private let endpoint: ControlEndpoint
    private let version: String
    private let backend: any ControlBackend
    private let limits: ControlLimits

    /// `version` is the program's, for `/v1/version`.
    package init(
        _ endpoint: ControlEndpoint, version: String, backend: any ControlBackend,
        limits: ControlLimits = ControlLimits()
    ) {
        self.endpoint = endpoint
        self.version = version
        self.backend = backend
        self.limits = limits
    }

    /// Serves clients until the task is cancelled, then returns within a second, even if streams are open. Calls
    /// `ready` with the endpoint and its actual port once clients are served. Throws ``ListenError`` if it cannot
    /// listen.
    package func run(ready: @Sendable (ControlEndpoint) async -> Void = { _ in }) async throws {
        guard endpoint.isLocal else {
            throw ListenError(
                .notLoopback,
                "\(endpoint) is not a loopback address, and the interface has no passwords; put a proxy before 127.0.0.1"
            )
        }
        let gate = CallGate(limits: limits)
        let isUnix = if case .unix = endpoint { true } else { false }
        let server = HTTPServer(endpoint: endpoint, limits: limits) {
            Responder(
                channel: $0, backend: backend, version: version, gate: gate, limits: limits, acceptsCommands: isUnix)
        }
        try await server.run(ready: ready)
    }
}
