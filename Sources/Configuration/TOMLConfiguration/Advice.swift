import Decoders
import Devices
import Drivers
import GPIOLines
import Posix
import Settings

extension GatewayConfiguration {
    /// The I²C lines of a Raspberry Pi. A file may be checked on another machine, so the board is not detected.
    private static let pulledUpLines: [GPIOSettings.Line] = [
        .number(2), .number(3), .name("GPIO2"), .name("GPIO3"), .name("SDA1"), .name("SCL1"),
    ]

    /// What a site needs for its outputs and buckets, one sentence each. Software cannot provide it.
    package var installationAdvice: [String] {
        var sentences: [String] = []
        for device in devices {
            guard let pin = device.gpio?.line, let safeLevel = device.gpio?.safeLevel else { continue }
            let isSafeWhenHigh = safeLevel != pin.activeLow
            let advice =
                if !isSafeWhenHigh, Self.pulledUpLines.contains(pin.line) {
                    "on a Raspberry Pi's header, use another line: line \(pin.line) has a fixed pull-up resistor, so the output leaves its safe level during a boot (on other hardware, fit a pull-down resistor)"
                } else {
                    "fit a \(isSafeWhenHigh ? "pull-up" : "pull-down") resistor, which holds the safe level during a boot and after a loss of power"
                }
            sentences.append("output \(device.id): \(advice)")
        }
        for bucket in buckets where bucket.model == .linearizable {
            guard let cluster, bucket.voters.count == 2 || bucket.voters.isEmpty && cluster.seeds.count < 3 else {
                continue
            }
            sentences.append(
                "bucket \(bucket.name): a site of two gateways needs a third one with this bucket as a witness, as a majority of the voters must run"
            )
        }
        return sentences
    }

    /// Settings of other programs that prevent losses, one sentence each. A gateway cannot detect messages that a
    /// broker did not queue for it.
    package var advice: [String] { advice(mosquittoFolder: "/etc/mosquitto") }

    func advice(mosquittoFolder: String) -> [String] {
        let names = brokers.filter { broker in
            broker.siteAddress == nil && sources(at: broker.name).contains { $0.decoder == .tasmota }
                && !(broker.address.isLoopback && Self.queuesQoS0(port: broker.address.port, mosquittoFolder))
        }.map(\.name)
        return names.map { name in
            "broker \(name): Tasmota sends with QoS 0, so its messages are lost while the gateway is offline, unless the broker queues QoS 0 messages "
                + "(mosquitto: queue_qos0_messages true, and max_queued_messages above 1000)"
        }
    }

    /// `true` if the mosquitto of this machine has this port, and follows the advice. Its last setting counts.
    private static func queuesQoS0(port: Int, _ folder: String) -> Bool {
        let included = File.names(in: folder + "/conf.d").filter { $0.hasSuffix(".conf") }.sorted()
        let lines = (["mosquitto.conf"] + included.map { "conf.d/" + $0 })
            .compactMap { try? File.readText("\(folder)/\($0)", limit: 1 << 20) }
            .flatMap { $0.split(whereSeparator: \.isNewline) }
            .map { $0.split(whereSeparator: \.isWhitespace) }
        func values(_ key: String) -> [Substring] { lines.filter { $0.count > 1 && $0[0] == key }.map { $0[1] } }
        let ports = (values("listener") + values("port")).compactMap { Int($0) }
        let queued = values("max_queued_messages").last.flatMap { Int($0) } ?? 1000
        return (ports.isEmpty ? [1883] : ports).contains(port) && values("queue_qos0_messages").last == "true"
            && (queued == 0 || queued > 1000)
    }
}
