import Glibc
import TestKit
import Testing

@Suite("Connections to brokers", .serialized)
struct BrokerConnectionTests {
    /// A site that connects to its broker by TLS at `localhost`, with the addresses of `hosts` for that name.
    private func makeSite(
        listener: (_ port: Int) -> [String]
    ) async throws -> (site: Site, port: Int, certificates: Certificates) {
        let site = try await Site()
        await site.broker.stop()
        let certificates = try await Certificates.make(in: site.directory)
        let port = try MosquittoBroker.freePort()
        try site.broker.configure(
            options: Site.largeQueues + listener(port) + [
                "cafile \(certificates.authority)", "certfile \(certificates.certificate("server"))",
                "keyfile \(certificates.key("server"))",
            ])
        try await site.broker.start()
        let url = "mqtts://localhost:\(port)\"\nca_file = \"\(certificates.authority)"
        try MosquittoBroker.write(
            try site.text.replacing("mqtt://127.0.0.1:\(site.broker.port)", with: url), to: site.configuration)
        return (site, port, certificates)
    }

    /// The command that starts the gateway with these addresses for `localhost`, in this order.
    private func resolving(_ addresses: [String], _ site: Site) throws -> [String] {
        let hosts = site.directory + "/hosts"
        try MosquittoBroker.write(addresses.map { "\($0) localhost\n" }.joined(), to: hosts)
        let script = "mount --bind '\(hosts)' /etc/hosts && exec \"$@\""
        return ["/usr/bin/unshare", "--mount", "/bin/sh", "-c", script, "sh"]
    }

    @Test("A broker at the second address of its name keeps the session of a gateway that is away")
    func secondAddress() async throws {
        let (site, _, _) = try await makeSite { ["listener \($0) 127.0.0.2"] }
        let wrapper = try resolving(["127.0.0.1", "127.0.0.2"], site)
        try await site.start(under: wrapper)
        #expect(await site.terminate() == .exited(0))
        let load = Load(site: site, publishers: 1)
        try await load.run(count: 20, rate: nil)
        try await site.start(under: wrapper)
        #expect(
            site.gateway?.log.contains {
                $0.contains("broker local: connected (MQTT 5, session resumed), subscribed to")
            } == true)
        try await site.receiver.waitForReadings(20)
        #expect(load.compare(with: site.receiver) == (0, 0))
        await site.end()
    }

    @Test("If the first address of a broker's name does not answer, the gateway uses the next, also with TLS")
    func silentAddress() async throws {
        let (site, port, _) = try await makeSite { ["listener \($0) 127.0.0.1"] }
        let silent = try SilentListener(port: port)
        try await site.start(under: try resolving(["::1", "127.0.0.1"], site))
        withExtendedLifetime(silent) {}
        try await Load(site: site, publishers: 1).run(count: 20, rate: nil)
        try await site.receiver.waitForReadings(20)
        await site.end()
    }

    @Test("A broker that uses user names as client ids is reported with the right setting")
    func userNamesAsClientIDs() async throws {
        let site = try await Site(brokerOptions: Site.largeQueues + ["use_username_as_clientid true"])
        let text = try site.text.replacing("name = \"local\"", with: "name = \"local\"\nusername = \"north\"")
        try MosquittoBroker.write(text, to: site.configuration)
        try await site.start()
        #expect(await site.gateway?.waitForLog(containing: "set publish = false") == true)
        _ = await site.terminate()
        try MosquittoBroker.write(
            text.replacing("name = \"local\"", with: "name = \"local\"\npublish = false"), to: site.configuration)
        try await site.start()
        try await Load(site: site, publishers: 1, hasNames: true).run(count: 20, rate: nil)
        try await site.receiver.waitForReadings(20)
        #expect(site.gateway?.log.contains { $0.contains("another client") } == false)
        await site.end()
    }
}

/// A port of `::1` with a full queue, so that the kernel drops further connections.
private final class SilentListener: Sendable {
    private let sockets: [Descriptor]

    init(port: Int) throws {
        let kind = Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
        sockets = (0..<2).map { _ in Descriptor(socket(AF_INET6, kind, 0)) }
        var address = sockaddr_in6()
        address.sin6_family = sa_family_t(AF_INET6)
        address.sin6_port = in_port_t(port).bigEndian
        address.sin6_addr = in6addr_loopback
        let isFull = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                let length = socklen_t(MemoryLayout<sockaddr_in6>.size)
                return bind(sockets[0].number, $0, length) == 0 && listen(sockets[0].number, 0) == 0
                    && connect(sockets[1].number, $0, length) == 0
            }
        }
        guard isFull else { throw ChildFailure(description: "[::1]:\(port): \(String(cString: strerror(errno)))") }
    }
}
