import COptional
import ConnectorKit
package import Model
import Posix
package import Threads
package import Uploads

/// Produces one record for each reading, with the gateway's name as its key.
package actor KafkaSink: Sink {
    private let topic: String
    private let properties: [String: String]
    private let passwordFile: String?
    private let timeout: Duration
    private let thread: ThreadExecutor
    private var producer: KafkaProducer?
    /// `false` once the topic has refused the time of a reading. Records then have the time of their sending.
    private var takesTimes = true

    package nonisolated var unownedExecutor: UnownedSerialExecutor { thread.asUnownedSerialExecutor() }

    /// `properties`: those of librdkafka.
    package init(
        servers: [String], topic: String, properties: [String: String], passwordFile: String?, timeout: Duration
    ) throws(ThreadError) {
        // The partitioner of the Java client, so that other producers agree about the partition of a key.
        let defaults = [
            "client.id": "covey", "compression.codec": "lz4", "partitioner": "murmur2_random",
            "enable.idempotence": "true",
        ]
        let fixed = [
            "bootstrap.servers": servers.joined(separator: ","), "delivery.report.only.error": "false",
            "message.timeout.ms": "\(timeout.nanoseconds / 1_000_000)",
        ]
        self.properties = defaults.merging(properties) { $1 }.merging(fixed) { $1 }
        self.topic = topic
        self.passwordFile = passwordFile
        self.timeout = timeout
        thread = try ThreadExecutor(name: "kafka")
    }

    deinit { thread.retire() }

    /// An empty batch tests the connection and the topic.
    package func send(_ batch: NativeBatch) async -> SendOutcome {
        do {
            var properties = properties
            if producer == nil, let passwordFile { properties["sasl.password"] = try password(in: passwordFile) }
            let isNew = producer == nil
            let producer = try producer ?? KafkaProducer(topic: topic, properties: properties)
            self.producer = producer
            if isNew || batch.items.isEmpty { try producer.checkTopic(within: timeout) }
            // The record has the reading's time in any case.
            let times = batch.items.map { takesTimes && $0.quality != .clockUnsynced ? max($0.time.rawValue, 0) : 0 }
            try producer.produce(
                Self.records(of: batch), times: times, key: qualifiedName(of: batch.gateway, site: batch.tags.site),
                within: timeout * 2)
            return .accepted
        } catch {
            // After some errors an idempotent producer is of no further use.
            producer = nil
            let reason = "topic \(topic): \(error)"
            switch (error as? KafkaProducer.Failure)?.code {
            case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE, RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE:
                return .tooLarge(reason: reason)
            case RD_KAFKA_RESP_ERR_INVALID_RECORD: return .refused(reason: reason)
            case RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP where takesTimes:
                takesTimes = false
                return await send(batch)
            default: return .unavailable(reason: reason, retryAfter: nil)
            }
        }
    }

    private static func records(of batch: NativeBatch) -> [[UInt8]] {
        let origin = [("gateway", batch.gateway), ("node", batch.node.description), ("log", batch.log.description)]
        return batch.items.map { item in
            var json = JSONWriter(reserving: 256)
            json.object { json in
                for (name, text) in origin {
                    json.key(name)
                    json.string(text)
                }
                batch.tags.write(to: &json)
                item.write(to: &json)
                guard let site = batch.siteName(of: item.series) else { return }
                json.key("site")
                json.string(site)
            }
            return json.bytes
        }
    }
}
