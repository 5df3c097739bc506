import Model
import TestKit
import Testing

/// The functions of a site through power cuts and a partition. The test prints the gaps and losses, and judges no time.
@Suite("A site through power cuts")
struct PowerCutTests {
    @Test func `every function goes on without any board, without two, and in a partition`() async throws {
        try await LabSite.run { site in
            let hubPort = try MosquittoBroker.freePort()
            let hub = try MosquittoBroker(options: ["listener \(hubPort) \(site.outside)"])
            try await hub.start()
            let influx = try await DatabaseServer(.influx, host: site.outside)
            try site.start("sparkplug", "host", "\(hub.port)")
            try site.start("home_assistant", "\(hub.port)", site.directory)
            try await site.setUp(
                adding: """
                    [[broker]]
                    name = "hub"
                    url = "mqtt://\(site.outside):\(hubPort)"
                    publish = false
                    [[upload]]
                    name = "influx"
                    sink = "influx"
                    url = "\(influx.url)"
                    [[upload]]
                    name = "home"
                    sink = "homeassistant"
                    broker = "hub"
                    only = ["counter", "derived"]
                    linger = "250 ms"
                    [[upload]]
                    name = "scada"
                    sink = "sparkplug"
                    broker = "hub"
                    only = "counter"
                    linger = "250 ms"
                    """)
            try await site.startSensors()
            let table = OutageTable(site)
            try await table.waitForAllFunctions()

            var uncut = site.boards
            while !uncut.isEmpty {
                let holder = try await site.holder()
                let board = uncut.first { $0 === holder } ?? uncut[0]
                uncut.removeAll { $0 === board }
                try await cut(board, hasAddress: board === holder, of: site, table)
            }
            try await cutTwo(of: site, table)
            try await separate(site, table)

            try await table.waitForAllFunctions()
            print(table.text)
            try await expectOneName(in: site, influx)
            await hub.stop()
            try await expectNoValuesAtStandbys(of: site)
            try await moveNetworkOfStandby(in: site)
        }
    }

    /// They have had the address, and subscribers would get their old values after its next move.
    private func expectNoValuesAtStandbys(of site: LabSite) async throws {
        let holder = try await site.holder()
        let password = try await holder.password(of: "operator")
        for board in site.boards {
            let subscriber = [
                "mosquitto_sub", "-h", site.network.address(board.place), "-u", "operator", "-P", password, "-t",
                "covey/plant/derived/energy", "--retained-only", "-W", "1",
            ]
            // It fails when its time is over.
            let retained = try await output(of: ["sh", "-c", #""$@" 2>/dev/null; true"#, "sh"] + subscriber)
            #expect(retained.isEmpty == (board !== holder), "\(board.name): \(retained)")
        }
    }

    /// As with a USB adapter. Its keepalived goes on running, but can no longer take the address.
    private func moveNetworkOfStandby(in site: LabSite) async throws {
        let holder = try await site.holder()
        let standby = try #require(site.boards.first { $0 !== holder })
        try await standby.renameInterface("eth0", to: "eth1")
        try await until("the holder knows of the fault") {
            try await holder.conditions().contains { $0.hasPrefix("site-address-unguarded@") }
        }
        try await standby.renameInterface("eth1", to: "eth0")
    }

    /// Frost begins and a sensor stops, just before the cut.
    private func cut(_ board: LabBoard, hasAddress: Bool, of site: LabSite, _ table: OutageTable) async throws {
        try await table.record("\(board.name) off\(hasAddress ? ", with the address" : "")") {
            try site.set("soil", to: "0")
            try site.set("tank", to: "")
            try await until("frost has begun") {
                site.receiver.numbers(of: "soil").suffix(4).map(\.value) == [0, 0, 0, 0]
            }
            try await board.cutPower()
            try await site.waitForRest()
            try await table.waitForAllFunctions()
            for alarm in ["frost", "quiet"] { try await site.waitForPhone(alarm, "active") }
        }
        try site.set("soil", to: "10")
        try site.set("tank", to: "50")
        for alarm in ["frost", "quiet"] { try await site.waitForPhone(alarm, "cleared") }
        try await table.record("\(board.name) returns") {
            try await board.powerOn()
            try await site.waitForRest()
            try await table.waitForAllFunctions()
        }
    }

    /// An alarm begins and ends while the phone is out of order. The last board must tell of both.
    private func cutTwo(of site: LabSite, _ table: OutageTable) async throws {
        try site.setPhone(isOn: false)
        let earlier = site.lines(with: "phone frost").count
        for (value, count) in [("0", 1), ("10", 0)] {
            try site.set("soil", to: value)
            for board in site.boards {
                try await until("\(board.name) has \(count) alarms") {
                    try await board.document("/v1/status")["alarms"]?.elements.count {
                        $0.text("name").hasPrefix("frost")
                    } == count
                }
            }
        }
        let holders = [try await site.holder(), try await site.holder(of: "notify phone")]
        let survivor = try #require(site.boards.first { board in !holders.contains { $0 === board } })
        let victims = site.boards.filter { $0 !== survivor }
        try await table.record("two off") {
            for board in victims { try await board.cutPower() }
            try site.setPhone(isOn: true)
            try await site.waitForRest()
            try await table.waitForAllFunctions()
            try await until("the phone has both notifications") {
                site.lines(with: "phone frost").dropFirst(earlier).map(\.text) == [
                    "phone frost active", "phone frost cleared",
                ]
            }
        }
        try await table.record("two return") {
            for board in victims { try await board.powerOn() }
            try await site.waitForRest()
            try await table.waitForAllFunctions()
        }
    }

    private func separate(_ site: LabSite, _ table: OutageTable) async throws {
        let lone = try await site.holder()
        try await table.record("partition") {
            try site.set("soil", to: "0")
            try await site.network.isolate([lone.place])
            try await site.waitForRest(among: [lone])
            try await site.waitForRest(among: site.boards.filter { $0 !== lone })
            try await table.waitForAllFunctions()
        }
        let greatest = site.receiver.numbers(of: "derived").map(\.value).max() ?? 0
        try await table.record("partition ends") {
            try await site.network.heal()
            try await site.waitForRest()
            try await table.waitForAllFunctions()
        }
        try await site.waitForPhone("frost", "active")
        try site.set("soil", to: "10")
        try site.set("tank", to: "50")
        for alarm in ["frost", "quiet"] { try await site.waitForPhone(alarm, "cleared") }
        #expect(site.receiver.numbers(of: "derived").last?.value ?? 0 >= greatest)
    }

    private func expectOneName(in site: LabSite, _ influx: DatabaseServer) async throws {
        let series = try await influx.query("SHOW SERIES FROM counter, meter, station, derived").split(separator: "\n")
            .dropFirst()
        #expect(series.count == 4 && series.allSatisfy { $0.contains("gateway=plant") }, "\(series)")
        let entities = Set(site.lines(with: "sensor.").map { $0.text.prefix { $0 != " " } })
        #expect(entities == ["sensor.plant_counter_value", "sensor.plant_derived_energy"])
        let nodes = Set(site.lines(with: "NBIRTH/").map { $0.text.prefix { $0 != " " } })
        #expect(nodes == ["NBIRTH/plant"])
        for board in site.boards {
            let meters = try await board.document("/v1/latest").elements.filter { $0.text("device") == "meter" }
            #expect(meters.map { $0.text("gateway") } == ["plant"])
        }
    }
}
