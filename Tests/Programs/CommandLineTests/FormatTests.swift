import Testing

/// The exact output for people and scripts.
@Suite struct FormatTests {
    @Test func `a query is a table in local time, with control characters escaped`() async throws {
        let outcome = try await ask(FakeDaemon(readings: Samples.readings), ["query"])
        #expect(
            outcome.output == #"""
                                   TIME  DEVICE         METRIC    VALUE           QUALITY
                2001-09-09 07:31:40.123  soil-3         moisture  41.2 %          good
                2001-09-09 07:31:40.250  door, "front"  level     true            clock-unsynced
                2001-09-09 07:31:41.000  plug           state     on\e[31m\n"no…  good

                """#)
    }

    @Test func `a query as csv has a header, and quotes only where needed`() async throws {
        let outcome = try await ask(FakeDaemon(readings: Samples.readings), ["query", "--format", "csv"])
        let end = "greenhouse-a,9f86d081884c7d659a2feaa0c55ad015,4be1aa0011223344"
        #expect(
            outcome.output == """
                time,t,device,metric,value,unit,quality,gateway,node,log,offset
                2001-09-09T01:46:40.123Z,1000000000123,soil-3,moisture,41.2,%,good,\(end),4096
                2001-09-09T01:46:40.250Z,1000000000250,"door, ""front""\",level,true,,clock-unsynced,\(end),4097
                2001-09-09T01:46:41.000Z,1000000001000,plug,state,"on\u{1B}[31m
                ""now""\",,good,\(end),4098

                """)
    }

    @Test func `a query as line protocol has one line per reading, whatever its value`() async throws {
        let outcome = try await ask(FakeDaemon(readings: Samples.readings), ["query", "--format", "line"])
        #expect(
            outcome.output == #"""
                soil-3,gateway=greenhouse-a,unit=% moisture=41.2 1000000000123004096
                door\,\ "front",gateway=greenhouse-a level=true,quality="clock-unsynced" 1000000000250004097
                plug,gateway=greenhouse-a state="on\#u{1B}[31m\n\"now\"" 1000000001000004098

                """#)
    }

    @Test func `json is one array of unchanged readings`() async throws {
        let daemon = FakeDaemon(readings: Samples.readings)
        #expect(
            try await ask(daemon, ["query", "--format", "json"]).output == "[\n"
                + Samples.readings.joined(separator: ",\n") + "\n]\n")
        #expect(
            try await ask(daemon, ["latest", "--json"]).output == "[" + Samples.readings.joined(separator: ",") + "]\n")
        #expect(try await ask(FakeDaemon(), ["query", "--format", "json"]).output == "[]\n")
        #expect(try await ask(FakeDaemon(), ["latest", "--json"]).output == "[]\n")
    }

    @Test func `an empty answer is reported on standard error`() async throws {
        for (command, words) in [
            ("query", "no readings"), ("latest", "no readings yet"),
            ("devices", "no devices: none is configured, or none has sent anything; "),
            ("uploads", "no uploads are configured: readings stay on this disk; "),
            ("peers", "no peers: no other gateway is known"),
        ] {
            let outcome = try await ask(FakeDaemon(), [command])
            #expect(outcome.code == 0)
            #expect(outcome.output == "")
            #expect(outcome.errors.hasPrefix("covey: \(words)") && outcome.errors.hasSuffix("\n"))
        }
    }

    @Test func `latest, devices, uploads and peers are tables`() async throws {
        #expect(
            try await ask(FakeDaemon(readings: Samples.readings), ["latest"]).output == #"""
                DEVICE         METRIC    VALUE            TREND        TIME  QUALITY
                soil-3         moisture  41.2 %                  2001-09-09  good
                door, "front"  level     true                    2001-09-09  clock-unsynced
                plug           state     on\e[31m\n"now"         2001-09-09  good

                """#)
        #expect(
            try await ask(FakeDaemon(devicesText: Samples.devices), ["devices"]).output == """
                DEVICE               DRIVER     STATE          SEEN  READINGS  REJECTED  DROPPED
                soil-3               mqtt       running  2001-09-09        20        12        0
                  ! payload of 3 bytes: not JSON
                a-device-with-a-ve…  simulated  stale             –         0         0        7

                """)
        #expect(
            try await ask(FakeDaemon(uploadsText: Samples.uploads), ["uploads"]).output == """
                UPLOAD   STATE    PENDING  BACK-FILL  RETRY IN  REFUSED
                cloud    ok             0          0         –        0
                archive  probing        7          0         –        0

                """)
        #expect(
            try await ask(FakeDaemon(peersText: Samples.peers), ["peers"]).output == """
                PEER          STATE    SINCE   HELD  PENDING  ADDRESS        NODE
                greenhouse-b  suspect   12 s  12034        7  10.0.0.2:8472  001122334455667788…

                """)
    }

    @Test func `uploads shows why nothing is sent, and which logs are uploaded by whom`() async throws {
        let uploads =
            #"[{"name":"cloud","state":"ok","pending":3,"back_fill":3,"last_error":null,"reason":"waits for its turn","relayed":[{"node":"00ff","gateway":"shed","log":"a1","pending":12}],"relayed_by":[{"node":"00ff","gateway":"","log":"b2","pending":0}]}]"#
        #expect(
            try await ask(FakeDaemon(uploadsText: uploads), ["uploads"]).output == """
                UPLOAD  STATE  PENDING  BACK-FILL  RETRY IN  REFUSED
                cloud   ok           3          3         –        0
                  ! waits for its turn
                  for shed: 12 readings of log a1
                  by 00ff: log b2 of this gateway

                """)
    }

    @Test func `readings of several gateways have a column for the gateway`() async throws {
        let readings = [("a", "1"), ("b", "2")].map { gateway, node in
            #"{"device":"door","metric":"level","t":1763700000123,"value":true,"quality":"good","gateway":"\#(gateway)","node":"\#(node)","log":"1","offset":1}"#
        }
        let latest = try await ask(FakeDaemon(readings: readings), ["latest"]).output
        #expect(latest.hasPrefix("GATEWAY  DEVICE"))
        #expect(latest.contains("\nb        door"))
        let query = try await ask(FakeDaemon(readings: readings), ["query"]).output
        #expect(query.contains("GATEWAY  DEVICE"))
        let one = try await ask(FakeDaemon(readings: [readings[0]]), ["latest"]).output
        #expect(!one.contains("GATEWAY"))
    }

    @Test func `latest shows the last values of numbers and flags as bars`() async throws {
        let outcome = try await ask(FakeDaemon(readings: Samples.trends), ["latest"])
        let trends = outcome.output.split(separator: "\n").dropFirst().map { $0.dropFirst(24).prefix(8) }
        #expect(outcome.output.hasPrefix("DEVICE  METRIC  VALUE   TREND"), "\(outcome)")
        #expect(trends == ["▁▂▃▄▅▆▇█", "▁▁▁     ", "█▁█     ", "██      ", "        "], "\(outcome)")
        #expect(!outcome.output.contains("QUALITY"))
    }

    @Test func `status shows health, ledger, sinks, ring and the tree`() async throws {
        let outcome = try await ask(FakeDaemon(statusText: Samples.status("degraded")), ["status"])
        #expect(
            outcome.output == """
                greenhouse-a  degraded (1 warning): broker local is retrying: connection refused
                    by 127.0.0.1:1883 and a long story about why that may have happened
                  warning: 1 reading of the ring cannot be read any more
                up 3.2 h, covey 0.1.0, node 9f86d081884c7d659a2feaa0c55ad015

                Readings
                  RECEIVED  WAITING  STORED  DUPLICATE  REJECTED  DROPPED
                     12034        3   12000          4        20        7
                  rejected: malformed 12, too-large 8
                  dropped: quota 7
                  soil-3: rejected malformed 12

                Readings by upload
                  UPLOAD  STORED  UPLOADED  PENDING  REFUSED  EVICTED  DAMAGED
                  cloud    12000     11000      990       10        0        0

                Uploads
                  UPLOAD  STATE  PENDING  BACK-FILL  RETRY IN  REFUSED
                  cloud   down       990        900    12.5 s        0
                    ! https://ingest.example/v1/readings answered 503

                Brokers
                  BROKER  STATE     RECEIVED  ERROR
                  local   retrying         0  connection refused

                Ring
                  256 segments, 200 free, 12000 readings, oldest 2001-09-08, 1.2 GiB written,
                    1 damaged
                  wear: 12 GiB written in all, 409.6 MiB a day; the card lasts more than 100
                    years at this rate
                  segment 7 was torn: 3 blocks are set aside

                  TREE          KIND         STATE        RESTARTS  LAST FAILURE
                  covey         one_for_one  running             0
                  ├─ devices    one_for_one  running             0
                  │  ├─ soil-3  worker       running             3  the driver threw: no such f…
                  │  └─ door    worker       quarantined         5  stuck
                  └─ api        worker       running             0

                """)
    }

    @Test func `status shows for how long a broker keeps messages if that is less than requested`() async throws {
        let status =
            #"{"health":"ok","brokers":[{"name":"site","session_expiry_s":28800},{"name":"local","session_expiry_s":null}]}"#
        let outcome = try await ask(FakeDaemon(statusText: status), ["status"])
        let words = outcome.output.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        #expect(
            words.contains(
                "site keeps messages for a gateway that is offline for at most 8 h, less than session_expiry"))
        #expect(!words.contains("local keeps"))
    }

    @Test func `the last error of a connected broker is marked as past`() async throws {
        let status = #"{"health":"ok","brokers":[{"name":"site","state":"connected","error":"no route"}]}"#
        let outcome = try await ask(FakeDaemon(statusText: status), ["status"])
        #expect(outcome.output.contains("earlier: no route"), "\(outcome)")
    }

    @Test func `status names the gateways for which stamps wait`() async throws {
        let status =
            #"{"health":"ok","brokers":[{"name":"site","stamps":{"state":"waiting","waiting_for":["east","south"]}}]}"#
        let outcome = try await ask(FakeDaemon(statusText: status), ["status"])
        #expect(outcome.output.contains("STAMPS") && outcome.output.contains("waiting for east, south"))
    }

    @Test(arguments: ["{}", #"{"health":"ok","ledger":{"stored":"many"}}"#])
    func `an answer that is no status shows no figures`(answer: String) async throws {
        let outcome = try await ask(FakeDaemon(statusText: answer), ["status"])
        #expect(outcome.code == 3 && outcome.output == "")
        #expect(outcome.errors.contains("is not a covey gateway"), "\(outcome)")
    }

    @Test func `status begins with the health, and with next steps or all reasons`() async throws {
        func head(_ status: String) async throws -> [Substring] {
            let outcome = try await ask(FakeDaemon(statusText: status), ["status"])
            return outcome.output.split(separator: "\n\n")[0].split(separator: "\n")
        }
        #expect(try await head(Samples.well).first == "g  ok: 5 readings stored, all of them uploaded")
        let empty = try await head(Samples.empty)
        #expect(empty[0] == "g  ok: 0 readings stored")
        #expect(empty[1].hasPrefix("  next: no device is configured: sudo covey init"), "\(empty)")
        #expect(empty.contains { $0.hasPrefix("  next: no upload is configured") }, "\(empty)")
        let failing = try await head(Samples.failing)
        #expect(failing[0] == "g  failed: readings stay in memory: no space left on device")
        #expect(failing[1...2] == ["  also: broker local is refused", "  also: door is quarantined: stuck"])
    }

    @Test func `status --json prints the daemon's status unchanged`() async throws {
        #expect(
            try await ask(FakeDaemon(statusText: Samples.status("ok")), ["status", "--json"]).output == Samples.status(
                "ok") + "\n")
    }

    @Test(arguments: [40, 60, 80, 132])
    func `no line is wider than the terminal`(columns: Int) async throws {
        for (daemon, command) in [
            (FakeDaemon(statusText: Samples.status("failed")), "status"),
            (FakeDaemon(devicesText: Samples.devices), "devices"),
            (FakeDaemon(uploadsText: Samples.uploads), "uploads"), (FakeDaemon(peersText: Samples.peers), "peers"),
            (FakeDaemon(readings: Samples.readings), "query"), (FakeDaemon(readings: Samples.readings), "latest"),
        ] {
            let piped = try await ask(daemon, [command], environment: ["COLUMNS": "\(columns)"])
            let words = command == "status" ? [command, "--all"] : [command]
            let shown = try await ask(daemon, words, environment: ["NO_COLOR": "1"], onTerminal: columns)
            // Only a terminal gets the names of states.
            let named = piped.output.replacing("  true  ", with: "  on    ")
            #expect(
                shown.output.split(separator: "\r\n").joined(separator: "\n")
                    == named.split(separator: "\n").joined(separator: "\n"))
            for line in piped.output.split(separator: "\n") { #expect(line.count <= columns, "\(line)") }
            #expect(!piped.output.contains(" \n"))
        }
    }

    @Test func `colours are used only on terminals that support them`() async throws {
        let daemon = FakeDaemon(statusText: Samples.status("failed"))
        #expect(try await ask(daemon, ["status"], onTerminal: 80).output.contains("\u{1B}[31mfailed\u{1B}[0m"))
        #expect(
            try await !ask(daemon, ["status"], environment: ["TERM": "dumb"], onTerminal: 80).output.contains("\u{1B}"))
        #expect(try await !ask(daemon, ["status"]).output.contains("\u{1B}"))
    }
}
