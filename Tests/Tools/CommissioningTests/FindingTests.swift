import Commissioning
import ConnectorKit
import Model
import Posix
import TOMLConfiguration
import Testing

/// The findings for the facts of a machine and its brokers.
@Suite struct FindingTests {
    private let service = Account(name: "covey", user: 990, groups: [990, 991])

    @Test(
        arguments: [
            (0o640, 0, 990, true), (0o640, 0, 0, false), (0o600, 990, 0, true), (0o604, 0, 0, true),
            // Only the first matching class counts.
            (0o044, 990, 990, false), (0o604, 0, 990, false),
        ] as [(UInt32, UInt32, UInt32, Bool)])
    func `an account has the rights of the first class that matches`(
        mode: UInt32, user: UInt32, group: UInt32, expected: Bool
    ) {
        #expect(service.has(.read, on: Account.Ownership(user: user, group: group, mode: mode)) == expected)
    }

    @Test func `a clock is a problem only if readings wait for it`() {
        func grade(_ rule: ClockTrust, _ isSynchronized: Bool, _ isTrusted: Bool) -> Finding.Grade {
            ClockFacts(rule: rule, isSynchronized: isSynchronized, isTrusted: isTrusted).finding.grade
        }
        #expect(grade(.auto, true, true) == .ok)
        #expect(grade(.auto, false, true) == .warning)
        #expect(grade(.always, false, true) == .ok)
        #expect(grade(.ntp, false, false) == .problem)
    }

    @Test func `storage needs room for the rest of the ring, rights and a disk`() throws {
        let storage = try GatewayConfiguration.load(
            text: "[storage]\nring_size = \"64 MiB\"\n", path: "/covey.toml"
        ).get().storage
        func finding(_ change: (inout StorageFacts) -> Void) -> Finding {
            let own = Account.Ownership(user: 990, group: 990, mode: 0o750)
            var facts = StorageFacts(path: "/var/lib/covey", ownership: own)
            facts.freeBytes = 100 << 20
            change(&facts)
            return facts.finding(for: service, storage)
        }
        #expect(finding { _ in }.grade == .ok)
        #expect(finding { $0.freeBytes = 50 << 20 }.remedy?.contains("ring_size") == true)
        #expect(
            finding {
                $0.freeBytes = 50 << 20; $0.ringBytes = 64 << 20
            }.grade == .ok)
        #expect(finding { $0.isVolatile = true }.text.contains("in memory"))
        #expect(finding { $0.isReadOnly = true }.text.contains("read-only"))
        #expect(finding { $0.ownership = Account.Ownership(user: 0, group: 0, mode: 0o755) }.grade == .problem)
        #expect(finding { $0.ownership = nil }.grade == .ok, "systemd creates this folder")
        let elsewhere = StorageFacts(path: "/srv/covey", ownership: nil)
        #expect(elsewhere.finding(for: service, storage).grade == .warning)
        #expect(finding { $0.isCard = true }.text.contains("card_endurance"))
    }

    @Test func `a broker has one finding if all is well, else one for each fault`() throws {
        let text = "[[broker]]\nname = \"site\"\nurl = \"mqtt://10.0.0.9\"\n"
        let broker = try GatewayConfiguration.load(text: text, path: "/covey.toml").get().brokers[0]
        var facts = BrokerFacts()
        facts.version = .version5
        facts.keepsSessions = true
        facts.subscriptions = 2
        #expect(
            facts.findings(for: broker) == [
                Finding("broker site", .ok, "10.0.0.9:1883 answers with MQTT 5, keeps sessions, 2 subscriptions")
            ])
        facts.grantedExpiry = .seconds(3600)
        facts.refusals = (0..<10).map {
            BrokerFacts.RefusedSubscription(filter: "secret/\($0)", reason: "not authorized")
        }
        let findings = facts.findings(for: broker)
        #expect(findings.count == 10)
        #expect(
            findings[0].grade == .warning && findings[0].text.contains("session_expiry = \"7 d\""), "\(findings[0])")
        #expect(findings[9].text.contains("2 more"))
        facts.failure = "no route"
        #expect(facts.findings(for: broker).map(\.text) == ["10.0.0.9:1883: no route"])
    }

    @Test func `a mosquitto that can repeat commands is named, and covey init does not make one`() {
        #expect(MosquittoSettings("upgrade_outgoing_qos true").commandFinding(broker: "local")?.grade == .warning)
        let written = MosquittoSettings("").missingQueueLines.joined(separator: "\n")
        #expect(MosquittoSettings(written).commandFinding(broker: "local") == nil)
    }

    @Test func `settings for each listener are named, and the limit of a board is not`() {
        #expect(MosquittoSettings("per_listener_settings true").listenerFinding(broker: "local")?.grade == .warning)
        let board = MosquittoSettings("per_listener_settings false\npersistence true\nmax_queued_messages 50000")
        #expect(
            board.listenerFinding(broker: "local") == nil && board.finding(broker: "local", readsQoS0: false) == nil)
    }

    @Test func `settings of mosquitto that lose messages are named with their correction`() {
        let debian = "pid_file /run/mosquitto/mosquitto.pid\npersistence true\ninclude_dir /etc/mosquitto/conf.d\n"
        let finding = MosquittoSettings(debian).finding(broker: "local", readsQoS0: true)
        #expect(finding?.remedy?.contains("max_queued_messages 100000, queue_qos0_messages true") == true, "\(finding)")
        #expect(finding?.remedy?.contains("persistence") == false)
        let mended = debian + "max_queued_messages 0\nqueue_qos0_messages true\nlistener 1884 127.0.0.1\n"
        #expect(MosquittoSettings(mended).finding(broker: "local", readsQoS0: true) == nil)
        #expect(MosquittoSettings(mended).ports == [1884] && MosquittoSettings(debian).ports == [1883])
        #expect(MosquittoSettings("").finding(broker: "local", readsQoS0: false)?.text.contains("restart") == true)
    }
}
