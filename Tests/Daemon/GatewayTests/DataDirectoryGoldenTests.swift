import Catalogue
import GatewaySetup
import HTTPAPI
import Devices
import Environment
import GatewayCore
import GatewayLog
import Glibc
import KeyValue
import Model
import Posix
import Settings
import SupervisionCore
import TOMLConfiguration
import SavedFiles
import Testing

@testable import Gateway
@testable import Decoders

/// The small files of the data directory, and the plain-text values of `covey.db`.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct DataDirectoryGoldenTests {
    private let folder: GatewayFolder
    private let files: DataDirectory
    private let store: SavedStore
    private let log = LimitedLog(logger: LogLines().logger, clock: SystemClock(trust: .always))

    init() throws {
        folder = try GatewayFolder()
        files = DataDirectory(visiting: folder.path)
        store = files.store("covey.db")
    }

    private func read(_ name: String) throws -> String {
        files.flush()
        return try File.readText("\(folder.path)/\(name)", limit: 4096)
    }

    private func write(_ text: String, to name: String) throws {
        try File.replace("\(folder.path)/\(name)", with: Array(text.utf8))
    }

    private func identityValues() -> [String: String] {
        let entries = store.scan(KeySpace("identity"))
        return Dictionary(uniqueKeysWithValues: entries.map { ($0.key, String(decoding: $0.value, as: UTF8.self)) })
    }

    private func crashRecord() -> CrashRecord {
        CrashRecord(
            gateway: "north", files: files, socket: folder.path + "/socket",
            clock: SystemClock(trust: .always), log: log)
    }

    // MARK: Files

    @Test func `the devices of all gateways, and those of 53a518a9`() async throws {
        var ownership = DeviceOwnership()
        ownership.shared = ["a"]
        try File.makeDirectory(folder.path + "/site")
        try File.replace(folder.path + "/site/devices", with: #require([UInt8](hexText: "01016e0701010161000000")))
        try await folder.open { gateway in
            OwnershipExchange.restore(gateway.context.names, from: files)
            #expect(gateway.context.names.ownerships["n"] == ownership)
        }
        ownership.formerSite = ["e"]
        let file = OwnershipExchange.encode(["s": ownership, "n": ownership])
        #expect(file.hexText == "02016e0d0101016100000001016500000001730d01010161000000010165000000")
    }

    @Test func `announced devices`() throws {
        var source = Entity.Source(
            topic: "t", unit: "W", path: ["p"], template: "x", member: "y", states: ["on", "off"],
            words: ["0", "idle"],
            kind: .number, range: [0, 255], isOfSleeper: true)
        source.traits.quantity = "power"
        let entity = Entity(
            device: "d", metric: "m", source: source, identity: "i", deviceIdentity: "j", isBasic: false)
        let texts = [
            ["d", "t", "m", "W"], ["p"], ["on", "off"], ["i", "j", "x", "y", "number", "1", "", ""],
            ["0.0", "255.0", "quantity=power"], ["0", "idle", "sleeps"],
        ]
        #expect(entity.texts == texts)
        #expect(Entity(texts: texts) == entity)

        let file = #"{"ha/sensor/d/config":[[["d","t","m","W"],["p"],[],["i","j","","","text","1","1",""],[],[]]]}"#
        try write(file, to: "announced-fc4685808c20c56d.json")
        let links = DiscoveryLinks(files: files, log: log) { _ in { _ in } }
        let catalog = links.catalog(AnnouncementSource(.homeAssistant, base: "ha"), at: "hub")
        #expect(String(decoding: catalog.saved, as: UTF8.self) == file)
    }

    @Test func `the keys during a rotation`() throws {
        let secrets = [[UInt8](0..<32), [UInt8](32..<64)].map { KeySecret(id: KeySecret.identify($0), bytes: $0) }
        var rotation = Rotation(id: RotationID(number: 300, node: NodeID(high: 1, low: 2)), target: 0xAB, stage: .using)
        rotation.awaited = [NodeID(high: 3, low: 4)]
        rotation.skipped = [NodeID(high: 5, low: 6)]
        let state = KeyState(keys: secrets, rotation: rotation)
        let keyFile = folder.path + "/key"
        try write(secrets[0].bytes.hexText, to: "key")
        try #require(chmod(keyFile, 0o600) == 0)
        let vault = KeyVault(keyFile: keyFile, files: files)
        _ = try vault.load()
        try vault.write(state)
        let file = """
            # The cluster's keys as `covey key rotate` left them, in place of those of the key_file with these ids:
            #covey file 98948919
            #covey change 300 00000000000000010000000000000002 000000ab 2
            #covey awaited 00000000000000030000000000000004
            #covey skipped 00000000000000050000000000000006
            000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f
            202122232425262728292a2b2c2d2e2f303132333435363738393a3b3c3d3e3f

            """
        #expect(try read("cluster.key") == file)
        #expect(try KeyVault(keyFile: keyFile, files: DataDirectory(visiting: folder.path)).load() == state)
    }

    @Test func `the list of suspect messages`() throws {
        let member = #""suspects":[{"fingerprint":"ab","gateway":"north","topic":"a","crashes":2,"t":1000}]"#
        try write("{\(member)}", to: "crashes.json")
        #expect(crashRecord().suspects.own.map(\.fingerprint) == [0xAB])
        // The start has rewritten the file, with the history of the process before the list.
        #expect(try read("crashes.json").hasSuffix(",\(member)}"))
    }

    @Test func `a message that is set aside`() throws {
        let copy = MessagesInProgress.Copy(
            topic: ArraySlice("a/b".utf8), payload: ArraySlice("p".utf8), payloadBytes: 300)
        var suspects = SuspectMessages(gateway: "north")
        suspects.recordCrash(fingerprint: copy.fingerprint, topic: "a/b", at: UnixTime(1000))
        crashRecord().keep([copy], of: suspects)
        #expect(try read("set-aside/d6558fde922ef4b4") == "a/b\np")
    }

    // MARK: The database

    @Test func `the node id, shared brokers and discovered devices`() async throws {
        let node = "000000000000000100000000000000ab"
        try await folder.open { gateway in
            gateway.store.put(text: node, for: "node", in: KeySpace("identity"))
            gateway.store.put(text: "a\nb", for: "shared-brokers", in: KeySpace("catalogue"))
        }
        try await folder.open { gateway in
            // Each start writes the id that it uses.
            let written = gateway.store.text(for: "node", in: KeySpace("identity"))
            #expect(written == node)
            gateway.catalogue.restore()
            #expect(gateway.context.sharedCatalogue.sharedBrokers == ["a", "b"])
        }
        #expect(Storage.usedKey == "ring-used")
        store.put(text: "z-{device}", for: "z-d", in: KeySpace("devices"))
        let discovery = Discovery(store: store, log: log)
        let finds = discovery.remembered()
        #expect(finds.map { "\($0.device) \($0.pattern)" } == ["z-d z-{device}"])
    }

    @Test func `the session at a renamed broker`() async throws {
        let brokers = try folder.configuration("[[broker]]\nname = \"new\"\nurl = \"mqtt://hub\"\n").brokers
        let memory = SubscriptionMemory(store: store)
        memory.storeClient(of: brokers[0], key: "old", at: "- /data")
        _ = memory.exchange("old", for: ["b/#", "a"])
        #expect(memory.exchange("old", for: []) == ["a", "b/#"])
        #expect(memory.key(of: brokers[0], among: brokers) == "old")
        let expected = [
            "client/old": "hub:1883 covey-g", "client-place/old": "- /data", "filters/old": "a\nb/#\n",
            "removed-filters/old": "a\nb/#\n", "broker-key/new": "old",
        ]
        #expect(identityValues() == expected)
    }

    @Test func `joined seeds`() async throws {
        let seeds = [HostPort(host: "a", port: 1), HostPort(host: "b", port: 300)]
        _ = JoinedSeeds(store: store).add(seeds)
        #expect(identityValues() == ["joined": "a:1\nb:300"])
        #expect(JoinedSeeds(store: store).seeds == seeds)
    }

    @Test func `the names of senders`() {
        let senders = SenderNames()
        senders.restore(Array(#"{"a":null,"b":"i"}"#.utf8))
        _ = senders.device(for: DeviceID("c"), identity: "j")
        let saved = senders.advance(to: MonotonicInstant(nanoseconds: 0)).saved ?? []
        #expect(String(decoding: saved, as: UTF8.self) == #"{"a":null,"b":"i","c":"j"}"#)
    }

    @Test func `adjustments and unfinished resends`() async throws {
        func resend(_ upload: String, since: UnixTime?, hasFormer: Bool = false) -> KeyValueWrite {
            let order = ResendOrder(upload: upload, since: since, until: nil, globs: [Glob("d/*")], discards: false)
            return ResendTask.record(of: order, rest: since, until: UnixTime(2000), sent: 3, hasFormer: hasFormer)
        }
        store.apply([
            AdjustmentTask.record(of: [("k", #"{"t":1}"#)]), resend("a", since: nil),
            resend("b", since: UnixTime(1000)), resend("c", since: UnixTime(1000), hasFormer: true),
        ])
        let expected = [
            "adjustments": #"{"k":"{\"t\":1}"}"#,
            "resend/a": #"{"globs":["d/*"]}"#,
            "resend/b": #"{"globs":["d/*"],"since":1000,"until":2000,"sent":3}"#,
            "resend/c": #"{"globs":["d/*"],"since":1000,"until":2000,"sent":3,"former":true}"#,
        ]
        #expect(identityValues() == expected)
    }
}
