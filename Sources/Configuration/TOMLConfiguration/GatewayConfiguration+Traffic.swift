import ConnectorKit
import Model
import Posix
import Settings

extension GatewayConfiguration {
    /// The rates of the estimates, in readings per minute.
    private static let rates: [Double] = [10, 100, 1000]

    /// Lines for a person on what each upload to another machine costs in a month.
    package var trafficEstimates: [String] {
        uploads.flatMap { upload -> [String] in
            let broker = brokers.first { $0.name == upload.target.brokerUse?.broker }
            let isLocal = broker.map { $0.address.isLoopback || $0.siteAddress != nil } ?? upload.target.isOnLoopback
            guard let cost = upload.target.cost, !isLocal else { return [] }
            let pings = broker.map { TrafficCost.pingBytes * (.seconds(30 * 86_400) / $0.keepAlive) } ?? 0
            let amounts = Self.rates.map { rate in
                let bytes = cost.perMonth(
                    readingsPerMinute: rate, linger: upload.linger,
                    readingsPerRequest: Limits.chunkReadings * upload.chunksPerRequest)
                return "\(ByteCount(bytes.rawValue + Int64(pings)).decimalText) a month at \(Int(rate)) readings/min"
            }
            let advice = upload.isMetered ? broker.map(Self.advice) ?? [] : ["  `metered = true` saves most of that"]
            return ["upload \(upload.name) sends and receives about " + amounts.joined(separator: ", ")] + advice
        }
    }

    private static func advice(for broker: BrokerConfiguration) -> [String] {
        (broker.publish && (!broker.publishesOnlyIfLocal || privateAddress(of: broker.address.host) != nil)
            ? ["  and far more for each reading's own topic: set `publish = false` in broker \(broker.name)"] : [])
            + (broker.keepAlive < .seconds(240)
                ? ["  `keep_alive = \"8 min\"` in broker \(broker.name) saves most of its pings"] : [])
    }
}

extension GatewayConfiguration {
    /// `true` if the upload's receiver is at a loopback address, and so is another one on each board. It may be a
    /// tunnel to a common one, which then gets readings twice.
    package func hasReceiverOnEachBoard(_ upload: UploadConfiguration) -> Bool {
        guard let cluster, !(cluster.advertise ?? cluster.listen).isLoopback, upload.target.sessionBroker == nil else {
            return false
        }
        let broker = brokers.first { $0.name == upload.target.brokerUse?.broker }
        return broker.map { $0.address.isLoopback && $0.siteAddress == nil } ?? upload.target.isOnLoopback
    }
}

extension SinkConnector {
    /// `true` if the host of the receiver's URL, or of `TOPIC of HOST`, is this machine.
    var isOnLoopback: Bool {
        let authority = place.split(separator: "://", maxSplits: 1).last?.prefix { $0 != "/" && $0 != "?" }
        let address = authority?.split(whereSeparator: "@ ".contains).last ?? ""
        let host = address.hasPrefix("[") ? address.dropFirst().prefix { $0 != "]" } : address.prefix { $0 != ":" }
        return HostPort(host: String(host), port: 0).isLoopback
    }
}
