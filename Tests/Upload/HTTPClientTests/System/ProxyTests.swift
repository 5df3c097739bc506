import Glibc
import HTTPClient
import Model
import Uploads
import TestKit
import Testing

/// tinyproxy on a free port of this machine, with the user `north` and the password `secret`.
private final class Proxy {
    let port: Int
    private let process: ChildProcess
    private let file: String

    init(allowing connectPort: Int) async throws {
        port = try MosquittoBroker.freePort()
        file = "/tmp/covey-proxy-\(port).conf"
        try MosquittoBroker.write(
            """
            Port \(port)
            Listen 127.0.0.1
            Timeout 60
            LogLevel Info
            BasicAuth north secret
            ConnectPort \(connectPort)

            """, to: file)
        process = try ChildProcess("/usr/bin/tinyproxy", ["-d", "-c", file])
        #expect(await process.waitForLog(containing: "Accepting connections"))
    }

    func stop() async {
        await process.kill()
        unlink(file)
    }

    /// `true` if the proxy has logged this request.
    func hasServed(_ request: String) -> Bool { process.log.contains { $0.contains(request) } }
}

@Suite struct ProxyTests {
    /// Sends one batch through a proxy.
    private func send(
        tls: ReceiverTLS? = nil, url: (Int) -> String, allowing: ((Int) -> Int)? = nil,
        _ change: (inout HTTPSinkConfiguration) -> Void
    ) async throws -> (outcome: SendOutcome, hasConnected: Bool) {
        var result = (outcome: SendOutcome.refused(reason: "not sent"), hasConnected: false)
        let password = "/tmp/covey-proxy-password-\(try MosquittoBroker.freePort())"
        try MosquittoBroker.write("secret\nanother line\n", to: password)
        defer { unlink(password) }
        try await withReceiver(tls: tls) { receiver, port, transport in
            let proxy = try await Proxy(allowing: allowing?(port) ?? port)
            let sink = try sink(port, transport) {
                $0.url = url(port)
                $0.proxy = "http://127.0.0.1:\(proxy.port)"
                $0.proxyUsername = "north"
                $0.proxyPasswordFile = password
                change(&$0)
            }
            result.outcome = await sink.send(batch(4))
            #expect(receiver.snapshot().readings == (result.outcome == .accepted ? 4 : 0))
            // After the stop, its whole log has been read.
            await proxy.stop()
            result.hasConnected = proxy.hasServed("CONNECT localhost:\(port)") || proxy.hasServed("POST http://")
        }
        return result
    }

    @Test func batchesPassAProxyThatRequiresAPassword() async throws {
        let plain = try await send(url: { "http://127.0.0.1:\($0)/v1/readings" }) { _ in }
        #expect(plain == (.accepted, true))
        let certificates = try Certificates()
        let pair = try certificates.issue("good", for: "localhost")
        let ca = certificates.ca
        let tls = ReceiverTLS(certFile: pair.cert, keyFile: pair.key)
        let secure = try await send(tls: tls, url: { "https://localhost:\($0)/v1/readings" }) { $0.caFile = ca }
        #expect(secure == (.accepted, true))
    }

    @Test(arguments: [
        ("http://127.0.0.1", nil, 407), ("https://localhost", nil, 407), ("https://localhost", "south", 401),
    ])
    func aMissingOrWrongProxyUserIsReported(address: String, username: String?, status: Int) async throws {
        let (outcome, _) = try await send(url: { "\(address):\($0)/" }) {
            $0.proxyUsername = username
            if username == nil { $0.proxyPasswordFile = nil }
        }
        let words = "the proxy refuses the login (\(status)): check proxy_username and proxy_password_file"
        #expect(reason(outcome) == words)
    }

    @Test func aPortThatTheProxyForbidsIsReported() async throws {
        let (outcome, _) = try await send(url: { "https://localhost:\($0)/" }, allowing: { $0 - 1 }) { _ in }
        #expect(reason(outcome).contains("the proxy answers 403 to CONNECT"), "\(reason(outcome))")
    }

    @Test func aMissingProxyIsReported() async throws {
        let port = try MosquittoBroker.freePort()
        try await withReceiver { _, receiverPort, transport in
            let sink = try sink(receiverPort, transport) { $0.proxy = "http://127.0.0.1:\(port)" }
            let words = reason(await sink.send(batch(1)))
            #expect(words.contains("connection refused") && words.contains("\(port)"), "\(words)")
        }
    }
}
