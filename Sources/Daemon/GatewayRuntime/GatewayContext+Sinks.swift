package import ConnectorKit
import Environment
import GatewayCore
import HTTPClient
import MQTTLink
import Model
import RingLog
import Rules
import Sinks
package import TOMLConfiguration
package import Uploads

extension GatewayContext {
    /// The parts for sinks without a session, and for notifiers.
    package var sinkContext: SinkContext {
        var context = SinkContext(transport: transport)
        context.publishers = publishers
        return context
    }

    package func makeSink(_ upload: UploadConfiguration) throws(GatewayError) -> any Sink {
        var context = sinkContext
        context.session = session(upload)
        do { return try upload.target.makeSink(context) } catch { throw .part("upload \(upload.name)", "\(error)") }
    }

    private func isShared(_ device: DeviceID) -> Bool { directory[device]?.driver == "mqtt" }

    private func session(_ upload: UploadConfiguration) -> SessionContext? {
        guard let broker = configuration.brokers.first(where: { $0.name == upload.target.sessionBroker }) else {
            return nil
        }
        return SessionContext(
            gateway: configuration.gateway.name, broker: broker.settings(clientSuffix: "upload-" + upload.name),
            events: events("\(broker.name)/\(upload.name)"), now: { [clock] in clock.stamp.wall },
            isShared: isShared,
            latest: { [self] series, skipsOutdated in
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
