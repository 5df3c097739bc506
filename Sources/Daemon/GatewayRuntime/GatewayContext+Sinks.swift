import BrokerSinks
import DatabaseSinks
import Environment
import GatewayCore
package import HTTPClient
import LocalSinks
import MQTTLink
import Model
import RingLog
import Rules
package import Uploads
package import TOMLConfiguration

extension GatewayContext {
    package func makeSink(_ upload: UploadConfiguration) throws(GatewayError) -> any Sink {
        do {
            if let sink = try upload.target.makeSink(transport: transport) ?? brokerSink(upload) { return sink }
        } catch {
            throw .part("upload \(upload.name)", "\(error)")
        }
        throw .part("upload \(upload.name)", "its broker is not configured")
    }

    private func brokerSink(_ upload: UploadConfiguration) throws -> (any Sink)? {
        switch upload.target {
        case .mqtt(let target):
            guard let link = publishers[target.broker] else { return nil }
            return try MQTTSink(topic: target.topic) { topic, payload in
                await link.publish(topic: topic, payload: payload).outcome(
                    of: topic, needsSubscriber: target.needsSubscriber)
            }
        case .homeAssistant(_, let prefix):
            return session(upload, skipsOutdated: true).map {
                HomeAssistantSink($0, prefix: prefix, isShared: isShared)
            }
        case .sparkplug(let target):
            return session(upload, skipsOutdated: false).map {
                SparkplugSink(
                    $0, group: target.group, host: target.primaryHost, needsSubscriber: target.needsSubscriber)
            }
        case .http, .file, .postgres, .kafka: return nil
        }
    }

    private func isShared(_ device: DeviceID) -> Bool { directory[device]?.driver == "mqtt" }

    /// - Parameter skipsOutdated: `true` leaves out series of shared devices of which a peer has a newer reading.
    private func session(_ upload: UploadConfiguration, skipsOutdated: Bool) -> SessionContext? {
        guard let broker = configuration.brokers.first(where: { $0.name == upload.target.sessionBroker }) else {
            return nil
        }
        return SessionContext(
            gateway: configuration.gateway.name, broker: broker.settings(clientSuffix: "upload-" + upload.name),
            events: events("\(broker.name)/\(upload.name)"), now: { [clock] in clock.stamp.wall },
            latest: { [self] series in
                let (own, copies, clock) = await gateway.read { ($0.latest, $0.copiedLatest, $0.ring.clock) }
                var newest: [Series: Milliseconds] = [:]
                for reading in copies.all.map(\.reading) where skipsOutdated && series?.contains(reading.series) ?? true
                {
                    newest.merge([reading.series: clock.time(of: reading.stamp).time], uniquingKeysWith: max)
                }
                return (series?.compactMap(own.reading) ?? own.all).map { NativeBatch.Item($0, clock: clock) }.filter {
                    (directory[$0.series.device] != nil || [.alarms, .derived].contains($0.series.device))
                        && upload.filter.includes($0.series)
                        && (newest[$0.series] ?? $0.time <= $0.time || !isShared($0.series.device))
                }
            })
    }
}

extension UploadConfiguration.Target {
    /// `nil` for sinks that use a broker. `limit` shortens the timeout, for a test of the connection.
    package func makeSink(transport: HTTPTransport, limit: Duration? = nil) throws -> (any Sink)? {
        func limited(_ timeout: Duration) -> Duration { min(timeout, limit ?? timeout) }
        switch self {
        case .http(let target):
            var settings = target.settings
            settings.timeout = limited(target.timeout)
            // Receivers only have to confirm readings.
            if limit != nil { settings.confirmation = nil }
            return try HTTPSink(settings, transport: transport)
        case .file(let target): return FileSink(path: target.path, rotateAt: target.rotateAt)
        case .postgres(let target):
            return try PostgresSink(
                url: target.url, table: target.table, passwordFile: target.passwordFile,
                timeout: limited(target.timeout))
        case .kafka(let target):
            return try KafkaSink(
                servers: target.servers, topic: target.topic, properties: target.properties,
                passwordFile: target.passwordFile, timeout: limited(target.timeout))
        case .mqtt, .homeAssistant, .sparkplug: return nil
        }
    }
}
