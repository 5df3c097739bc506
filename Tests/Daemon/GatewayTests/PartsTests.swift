import Devices
import Environment
import GatewayCore
import GatewaySetup
import Glibc
import KeyValue
import LogFormat
import Logging
import Model
import Posix
import RingLog
import SavedFiles
import TestKit
import Testing

@testable import Batches
@testable import Gateway
@testable import GatewayStatus
@testable import MQTTLink
@testable import MQTTSession
@testable import SharedFeeds
@testable import TOMLConfiguration

/// Opens the parts of a gateway in this process without running them, so that a test determines the events and their
/// order.
@Suite("Parts of a gateway", .serialized)
struct PartsTests {
    private func reading(_ device: String, _ value: Int, _ timestamp: Timestamp) -> Reading {
        Reading(
            series: Series(device: DeviceID(device), metric: "value"), timestamp: timestamp,
            value: .number(Double(value)))
    }

    /// Returns when `count` readings of `devices` devices are durable.
    private func store(_ count: Int, of devices: Int, in gateway: Gateway) async {
        for start in stride(from: 0, to: count, by: 500) {
            let timestamp = gateway.context.clock.timestamp
            let readings = (start..<min(start + 500, count)).map { reading("busy\($0 % devices)", $0, timestamp) }
            await gateway.context.core.commit(Submission(entries: [Entry(readings, mark: nil)], window: .zero))
        }
    }

    @Test("Only newest readings that a start might not find in the ring are saved, each once")
    func quietSeries() async throws {
        let folder = try GatewayFolder()
        try await folder.open { gateway in
            let first = reading("cellar", 1, gateway.context.clock.timestamp)
            await gateway.context.core.commit(Submission(entries: [Entry([first], mark: nil)], window: .zero))
            await store(1000, of: 1000, in: gateway)
            let kept = gateway.values.quietSeries
            kept.save(from: await gateway.context.core.read { $0 })
            #expect(kept.load().isEmpty)
            await store(QuietSeries.recalledReadings / 2, of: 1000, in: gateway)
            let core = await gateway.context.core.read { $0 }
            kept.save(from: core)
            #expect(kept.load()[nil]?.map(\.reading) == [first])
            #expect(await gateway.files.waitUntilSaved(patience: nil) == nil)
            let revision = gateway.files.revision
            kept.save(from: core)
            #expect(gateway.files.revision == revision)
        }
    }

    @Test("The quiet series of another gateway are saved under its node id, and its busy ones are not")
    func quietSeriesOfPeer() async throws {
        let folder = try GatewayFolder()
        try await folder.open { gateway in
            let peer = NodeID(high: 7, low: 8)
            let copies = [("door", 0), ("busy", 52_000)].map { device, offset in
                StoredReading(
                    log: LogID(9), offset: Offset(UInt64(offset)),
                    reading: reading(device, 1, gateway.context.clock.timestamp))
            }
            await gateway.context.core.recall(copies, of: peer)
            gateway.values.quietSeries.save(from: await gateway.context.core.read { $0 })
            #expect(QuietSeries(store: gateway.store).load() == [peer: [copies[0]]])
        }
    }

    @Test("Of the readings of one millisecond, the last is the newest after a start too")
    func newestOfOneMoment() async throws {
        let folder = try GatewayFolder()
        try await folder.open { await store(3, of: 1, in: $0) }
        try await folder.open { gateway in
            await gateway.values.restore()
            let values = await gateway.context.core.read { $0.latest.all.map(\.reading.value) }
            #expect(values == [.number(2)])
        }
    }

    @Test("Messages taken over from another gateway use the route of their arrival, also after a reload")
    func takeOverAfterReload() async throws {
        func device(_ unit: String) -> String {
            """
            [[broker]]
            name = "site"
            url  = "mqtt://127.0.0.1:1883"
            [[device]]
            id      = "boiler"
            driver  = "mqtt"
            topic   = "plant/boiler"
            decoder = "number"
            unit    = "\(unit)"

            """
        }
        let folder = try GatewayFolder(device("°F"))
        try await folder.open { gateway in
            let old = try gateway.context.configuration.routes(from: "site")
            let new = try folder.configuration(device("°C")).routes(from: "site")
            let feed = BrokerFeed(
                broker: "site", routes: old, roster: gateway.devices.roster, directory: gateway.context.directory,
                gateway: gateway.context.core,
                clock: gateway.context.clock, ownTopics: "covey/g/", log: gateway.context.log,
                reader: await loneReader(of: gateway), twins: gateway.brokers.links.twins,
                discovered: { _ in })
            let message = Message(topic: "plant/boiler", payload: Array("194".utf8))
            let kind = MessageClassifier.Kind(
                isResent: false, wasInFlight: false, isRedelivery: false, isFurtherCopy: false, isQueued: false,
                hasRestartedID: false)
            let inbound = InboundMessage(
                message, id: 7, qos: 1, kind: kind, arrival: gateway.context.clock.now)
            let time = MessageTime(timestamp: gateway.context.clock.timestamp, isQueued: false)
            let shared = Claim(inbound, place: 0, time: time, route: old[0], device: DeviceID("boiler"))
                .shared(isCompared: true, usesStamps: false)
            await feed.setRoutes(new)
            await feed.takeOver(BatchID(rawValue: 1), [shared])
            let core = await gateway.context.core.read { $0 }
            #expect(core.ledger[DeviceID("boiler")].stored == 1)
            #expect(core.latest.readings(matching: []).map(\.reading.series.unit) == ["°F"])
        }
    }

    private func loneReader(of gateway: Gateway) async -> SharedReader {
        await SharedReader(
            gateway.context.configuration.brokers[0], key: "site", node: gateway.context.node, routes: [],
            settings: SharedFeedSettings(),
            gateway: gateway.context.core, clock: gateway.context.clock, locate: nil)
    }

    @Test("The loss of a session reaches the core although no message follows")
    func sessionLoss() async throws {
        try await GatewayFolder("[[broker]]\nname = \"site\"\nurl = \"mqtt://127.0.0.1:1\"\n").open { gateway in
            let feed = BrokerFeed(
                broker: "site", routes: [], roster: gateway.devices.roster, directory: gateway.context.directory,
                gateway: gateway.context.core,
                clock: gateway.context.clock, ownTopics: "covey/g/", log: gateway.context.log,
                reader: await loneReader(of: gateway), twins: gateway.brokers.links.twins,
                discovered: { _ in })
            feed.sessionLost()
            try await until("a new session begins") {
                await gateway.context.core.read { $0.session(of: "site") } == "site/1"
            }
        }
    }

    @Test("Counters of losses exist before the first loss, so that an alert sees their increase")
    func countersBegin() async throws {
        let folder = try GatewayFolder("[[upload]]\nname = \"archive\"\nsink = \"file\"\npath = \"archive\"\n")
        try await folder.open { gateway in
            let page = try await metrics(of: gateway)
            for (name, reason) in [
                ("covey_readings_rejected_total", "malformed"), ("covey_readings_dropped_total", "quota"),
                ("covey_readings_dropped_total", "ring-full"), ("covey_sink_readings_evicted_total", "ring-full"),
                ("covey_sink_readings_evicted_total", "never-on-disk"),
            ] {
                let samples = page[name]?.samples ?? []
                #expect(samples.contains { $0.labels["reason"] == reason && $0.value == 0 }, "\(name): \(samples)")
            }
            #expect(page["covey_sink_readings_damaged_total"]?.samples.map(\.value) == [0])
        }
    }

    private func metrics(of gateway: Gateway) async throws -> PrometheusPage {
        try PrometheusPage(try await gateway.makeBackend().source.metrics())
    }

    @Test("Lifetime counters of the ring do not decrease after a crash, nor damage counters after a repair")
    func countersNeverGoBack() async throws {
        let names = ["covey_ring_lifetime_written_bytes_total", "covey_ring_lifetime_syncs_total"]
        func values(_ gateway: Gateway) async throws -> [Double] {
            let page = try await metrics(of: gateway)
            return names.compactMap { page[$0]?.samples.first?.value }
        }
        let folder = try GatewayFolder()
        try await folder.open { await store(1000, of: 10, in: $0) }
        var before: [Double] = []
        var died: GatewayFolder?
        try await folder.open { gateway in
            await store(1000, of: 10, in: gateway)
            before = try await values(gateway)
            died = try folder.copy()
        }
        #expect(before.count == 2 && before.allSatisfy { $0 > 0 })
        try await died?.open { gateway in
            for (after, before) in zip(try await values(gateway), before) { #expect(after >= before) }
        }

        let instruments = Instruments(brokers: [], sinks: [])
        #expect([5, 3, 4, 6].map { instruments.grown("damaged", $0) } == [5, 5, 6, 8])
    }
}

/// A temporary folder with a configuration and the data of a gateway. It is removed with its last reference.
final class GatewayFolder: Sendable {
    let path: String
    private let text: String

    /// - Parameter text: TOML after the tables `[gateway]`, `[api]` and `[storage]`.
    init(_ text: String = "") throws {
        var template = Array("/tmp/covey-parts-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw ChildFailure(description: "no folder in /tmp can be made") }
        path = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        self.text = text
    }

    deinit { _ = system("rm -rf '\(path)'") }

    func configuration(_ text: String) throws -> GatewayConfiguration {
        let head = """
            [gateway]
            name     = "g"
            data_dir = "\(path)/data"
            clock    = "always"
            [api]
            socket = "\(path)/socket"
            [storage]
            ring_size = "32 MiB"

            """
        return try GatewayConfiguration.load(text: head + text, path: path + "/covey.toml").get()
    }

    /// A copy of the folder, as a crash would leave it now.
    func copy() throws -> GatewayFolder {
        let copy = try GatewayFolder(text)
        guard system("cp -r '\(path)/data' '\(copy.path)/data'") == 0 else {
            throw ChildFailure(description: "\(path) cannot be copied")
        }
        return copy
    }

    /// Opens the gateway, and closes it after `body`.
    func open(_ body: (Gateway) async throws -> Void) async throws {
        let logger = Logger(label: "parts") { _ in SwiftLogNoOpLogHandler() }
        let gateway = try await Gateway.open(configuration(text), logger: logger)
        let result: Result<Void, any Error>
        do { result = .success(try await body(gateway)) } catch { result = .failure(error) }
        await gateway.context.core.stop()
        await gateway.files.close()
        gateway.history.threads.retire()
        try result.get()
    }
}
