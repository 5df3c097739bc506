import ConnectorKit
import HTTPClient
import MQTTLink
import Model
import Settings
import Sinks
import TOMLConfiguration
import TestKit
import Testing
import Uploads

/// What the upload machine expects of every sink in the list. `IntegrationTests` has the real receivers.
@Suite struct SinkContractTests {
    private static let names = sinkConnectors.map { $0.name }

    private struct Subject {
        let example: ConnectorExample
        let configuration: GatewayConfiguration
        var connector: any SinkConnector { configuration.uploads[0].target }

        init(_ name: String, port: Int) throws {
            let kind = try #require(sinkConnectors.first { $0.name == name })
            let keys = GatewayConfiguration.declarations.flatMap(\.table.variants).first {
                $0.title == "sink = \"\(name)\""
            }?.keys
            let timeout = keys?.contains { $0.name == "timeout" } == true ? "\ntimeout = '500 ms'" : ""
            example = try ConnectorExample(
                head: "[[upload]]\nname = 'u'\nsink = '\(name)'" + timeout, example: kind.example, port: port)
            configuration = try GatewayConfiguration.load(text: example.text, path: "/covey.toml", files: .none).get()
            // A text that passes for a token and for a connection string.
            for match in example.text.matches(of: #/(?:token|password)_file = "([^"]*)"/#) {
                example.makeFolders()
                try MosquittoBroker.write("HostName=h;DeviceId=d;SharedAccessKey=MDEy\n", to: String(match.1))
            }
        }

        /// Sends with links that run, as in a gateway.
        func send(_ batch: NativeBatch) async throws -> SendOutcome {
            var settings = configuration.brokers[0].settings(commitWindow: .zero)
            settings.reconnect.connectTimeout = .milliseconds(500)
            let link = PublishLink(settings: settings, presence: nil, seed: 0) { _ in }
            var context = SinkContext(transport: HTTPTransport())
            context.publishers = ["b": link]
            context.gateway = batch.gateway
            context.probeLimit = .seconds(1)
            context.session = SessionContext(
                gateway: batch.gateway, broker: settings, events: { _ in }, now: { UnixTime(0) },
                isShared: { _ in false },
                latest: { _, _ in batch.items })
            let sink = try connector.makeSink(context)
            let running = Task { try await ((sink as? any SessionSink)?.run ?? link.run)({}) }
            defer { running.cancel() }
            let outcome = await sink.send(batch)
            await context.transport.shutdown()
            return outcome
        }
    }

    private func batch(_ values: [Value] = [.number(21.5), .flag(true), .text("a,\"b\"\n")]) -> NativeBatch {
        let items = values.enumerated().map { index, value in
            NativeBatch.Item(
                offset: Offset(UInt64(index)),
                series: Series(device: DeviceID("shed, north"), metric: "m\(index)", unit: "°C"),
                time: UnixTime(1_763_700_000_000), value: value, quality: .good)
        }
        return NativeBatch(node: NodeID(high: 1, low: 2), gateway: "g", log: LogID(3), base: .zero, items: items)
    }

    @Test func `no name occurs twice`() { #expect(Set(Self.names).count == Self.names.count) }

    @Test(arguments: names) func `its example is valid, and is read again from its description`(name: String) throws {
        let subject = try Subject(name, port: 1)
        let text = try GatewayConfiguration.describe(
            SettingsFile(bytes: Array(subject.example.text.utf8), path: "/covey.toml"))
        let again = try GatewayConfiguration.load(text: text, path: "/covey.toml", files: .none).get()
        #expect(again.uploads == subject.configuration.uploads)
        #expect(subject.connector.identity(node: NodeID(high: 1, low: 2)).hasPrefix(name + " "))
        #expect(!subject.connector.place.isEmpty)
    }

    @Test(arguments: names) func `a receiver that is away makes it unavailable, with a reason`(name: String)
        async throws
    {
        let outcome = try await Subject(name, port: RawSocket.closedPort()).send(batch())
        guard case .unavailable(let reason, _) = outcome else { throw ChildFailure(description: "\(outcome)") }
        #expect(!reason.isEmpty && !reason.contains("\n"))
    }

    @Test(arguments: names) func `a receiver that never answers neither blocks it nor gets readings given up`(
        name: String
    ) async throws {
        let (listener, port) = try RawSocket.unresponsiveListener()
        defer { listener.shutdown() }
        let subject = try Subject(name, port: port)
        subject.example.makeFolders()
        let outcome = try await subject.send(batch())
        switch outcome {
        case .accepted: #expect(subject.connector.place.hasPrefix("/"), "only a file needs no receiver")
        case .unavailable, .deferred: #expect(!subject.connector.place.hasPrefix("/"))
        case .refused, .tooLarge, .partial, .omitted: Issue.record("\(outcome)")
        }
    }

    @Test(arguments: names) func `a captive portal gets no readings given up`(name: String) async throws {
        let portal = HTTPReceiver()
        portal.mode = .captivePortal
        let subject = try Subject(name, port: try await portal.start())
        subject.example.makeFolders()
        let outcome = try await subject.send(batch())
        await portal.stop()
        #expect(
            subject.connector.place.hasPrefix("/") || outcome.failure != nil && outcome.refusal == nil, "\(outcome)")
    }

    @Test(arguments: names) func `its probe does not say ok while the receiver is away`(name: String) async throws {
        let subject = try Subject(name, port: RawSocket.closedPort())
        let probe = SinkProbe(
            check: "upload u", account: Account(name: "root", user: 0, groups: []), gateway: "g",
            node: NodeID(high: 1, low: 2),
            brokers: ["b": subject.configuration.brokers[0].settings(commitWindow: .zero)])
        // The check of the broker covers a session.
        #expect(
            await subject.connector.probe(probe).map(\.grade)
                == (subject.connector.sessionBroker == nil ? [.problem] : []))
    }
}
