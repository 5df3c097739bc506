import LogFormat
import Model
import Testing

@testable import SharedFeeds

/// Messages and records of shared brokers.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct SharedBrokerGoldenTests {
    private let stamps = StampSet([
        StampMark(StampStream(run: 1, route: 2, birth: 3), number: 4, hour: 5),
        StampMark(StampStream(run: 1, route: 2, birth: 3), number: 300, hour: 5),
        StampMark(StampStream(run: 1, route: 2, birth: 9), number: 6, hour: 7),
        StampMark(StampStream(run: 1, route: 8, birth: 9), number: 10, hour: 7),
    ])

    @Test func `the keys of a broker`() {
        let id = BrokerID(host: "Hub", port: 1883)
        var keys: [UInt8] = []
        for key in [id.rawValue, id.routesKey, id.locationKey, id.stampsKey] { keys.append(fixed: key) }
        golden(keys, "f6716f45124e6c3ef7711c20663b034cf4711c20712f004ef5711c357f2f184d")
    }

    @Test func `a location of e7e6341, of 53a518a9, and with a session`() {
        var location = BrokerLocation(id: BrokerID(7), text: "hub", port: 1883, usesTLS: true).resolved(to: ["a"])
            .onOwnMachine(["b"])
        func check(_ hex: String) {
            #expect(BrokerLocation(page: golden(location.page, hex), key: location.id.locationKey) == location)
        }
        check("0700000000000000db0e010156eb5d93b58ac871016505ad903137c10803687562")
        location.stamps = .able
        check("0700000000000000db0e030156eb5d93b58ac871016505ad903137c10803687562")
        location.session = 9
        check("0700000000000000db0e030156eb5d93b58ac871016505ad903137c108036875620900000000000000")
    }

    @Test func `the entry of a reader`() throws {
        let routes = SharedFeedEntry.Routes(revision: 3, primary: [RouteID(4)], backup: [RouteID(5)])
        let entry = SharedFeedEntry(epoch: 6, routes: routes, hasSession: true)
        let page = golden(entry.pages[0], "060000000000000001000d03")
        let ofRelease = page.replacing([1, 0, 13], with: [1, 1, 7, 0, 0, 0, 0, 0, 0, 0, 13])
        let routePage = golden(entry.routePages[0], "06000000000000000102040000000000000005000000000000000103")
        for page in [page, ofRelease] { #expect(SharedFeedEntry(pages: [page], routePages: [routePage]) == entry) }
    }

    @Test func `reports with and without their optional parts`() {
        let plain = ReportFrame(to: 1, reporter: 2, covers: true)
        golden(plain.bytes, "01000000000000000200000000000000020000")
        #expect(ReportFrame(plain.bytes) == plain)
        let full = ReportFrame(
            to: 1, reporter: 2, isComplete: true, first: 3,
            reports: [.init(key: MessageKey(rawValue: 4), age: 6)], listener: 7,
            progress: [.init(node: NodeID(high: 8, low: 9), age: 10)],
            revisions: .init(epoch: 11, own: 12, released: 13, received: 14))
        golden(
            full.bytes,
            """
            010000000000000002000000000000003d03010400000000000000060700000000000000010800000000000000090000\
            00000000000a04000000000000000b000000000000000c0d0e
            """)
        #expect(ReportFrame(full.bytes) == full)
        // d6b6a650 has another key in the first place.
        #expect(ReportFrame(full.bytes.replacing([0x3D, 3, 1, 4], with: [0x3D, 3, 1, 5])) == full)
    }

    @Test func `a page of stamps`() throws {
        golden(stamps.pages[0], "1701000000000000000200000005030401a7020104070606010208000000090a01")
        #expect(try StampSet(page: stamps.pages[0]) == stamps)
        #expect(StateKey.stampsKind == 18)
    }

    @Test func `a frame of stamps of 53a518a9, and one with routes`() throws {
        let end = StampFrame.End(request: 4, answer: 5, workAge: .seconds(6), commitWindow: .seconds(7))
        let released = StampFrame(
            sender: 1, sequence: 300, beginsWholeSet: true, pages: [(.stored, [8]), (.open, [9]), (.wanted, [10])],
            end: end)
        golden(released.bytes, "0100000000000000ac02050300010801010902010a0405f02ed836")
        #expect(try StampFrame(released.bytes).bytes == released.bytes)
        let routes = StampFrame(sender: 1, sequence: 2, asksForWholeSet: true, pages: [(.routes, [8])])
        golden(routes.bytes, "0100000000000000020201030108")
        #expect(try StampFrame(routes.bytes).bytes == routes.bytes)
    }

    @Test func `the history of routes`() throws {
        var history = RouteHistory()
        for routes: Set<UInt32> in [[7, 8], [7, 9], [7]] { _ = history.update(to: routes) }
        golden(history.pages[0], "070000000100000900000002030208000000010202")
        #expect(try RouteHistory(pages: [history.pages[0]]) == history)
    }

    @Test func `a subscription, and one of 53a518a9`() throws {
        var record = try MissingMessages.Record(bytes("06000000000000000700000000000000ac02d00f01"))
        #expect(record.subscription?.run == 7)
        #expect(record.subscription?.uptime == 300)
        #expect(record.subscription?.time == UnixTime(1000))
        #expect(record.hasHadPeers)
        record.newRoutes = [8: .addition, 9: .replacement]
        record.gaps = stamps
        golden(
            record.bytes,
            """
            00000000000000000700000000000000ac02d00f01020800000000090000000117010000000000000002000000050304\
            01a7020104070606010208000000090a01
            """)
        #expect(try MissingMessages.Record(record.bytes).bytes == record.bytes)
    }

    @Test func `a first message without a subscription`() throws {
        let hex = "0000000000000000000000000000000000d00f06010900000001"
        let record = try MissingMessages.Record(bytes(hex))
        #expect(record.subscription == nil)
        #expect(record.countedSince == UnixTime(1000))
        #expect(record.newRoutes == [9: .replacement])
        golden(record.bytes, hex)
    }

    @Test func `sessions and losses`() throws {
        let session = "03000000000000000400000000000000e80701d00fb8170105000000000000000600000000000000"
        var reader = ByteReader(try bytes(session))
        var watch = try SessionWatch(&reader)
        #expect(watch.id == 4)
        golden(watch.makeRecord(WallClock()), session)
        let losses = LossWatch(record: try bytes(session + "0702a01f8827f02e")).losses
        #expect(losses.missing == 7)
        #expect(losses.lastPeriod?.cause == .queueEndsEarly)
        #expect(losses.lastPeriod?.start == UnixTime(4000))
        #expect(losses.lastPeriod?.end == UnixTime(5000))
    }

    @Test func `the key before each message`() {
        golden(SharedBroker.seal([8, 9], key: 300), "2c010000000000000809")
    }

    /// `StampTests` has the text of a stamp, and the notice of 53a518a9.
    @Test func `the notice of the plugin with the time of a loss`() {
        let notice = Array("a1:b2:3000:4000:c5:2000".utf8).withUnsafeBytes { StampNotice($0) }
        #expect(notice?.time == UnixTime(3000))
        #expect(notice?.uptime == 4000)
        #expect(notice?.boot == 0xC5)
        #expect(notice?.lostSince == UnixTime(2000))
        #expect(StampNotice.topic == "$SYS/covey/stamps")
    }
}

/// Expects that `bytes` equal `hex`, and returns them for decoding.
@discardableResult
private func golden(_ bytes: [UInt8], _ hex: String, at place: SourceLocation = #_sourceLocation) -> [UInt8] {
    #expect(bytes.hexText == hex, sourceLocation: place)
    return bytes
}

private func bytes(_ hex: String) throws -> [UInt8] { try #require([UInt8](hexText: hex)) }
