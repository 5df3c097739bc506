import COptional
import ConnectorKit
import Model
import Posix

/// A producer of librdkafka for one topic. Its functions block.
final class KafkaProducer {
    struct Failure: Error, CustomStringConvertible {
        let description: String
        var code: rd_kafka_resp_err_t?
    }

    private let library: covey_kafka
    private var handle: OpaquePointer?
    private var topic: OpaquePointer?
    /// These are changed by callbacks, which run only during `rd_kafka_poll`.
    private var unconfirmed = 0
    private var error = RD_KAFKA_RESP_ERR_NO_ERROR
    private var cause: String?

    init(topic name: String, properties: [String: String]) throws(Failure) {
        guard let library = covey_load_kafka()?.pointee else {
            throw Failure(description: "install the package librdkafka1")
        }
        self.library = library
        let settings = library.rd_kafka_conf_new()
        defer { if handle == nil { library.rd_kafka_conf_destroy(settings) } }
        var reason = [CChar](repeating: 0, count: 256)
        for (key, value) in properties.sorted(by: <)
        where library.rd_kafka_conf_set(settings, key, value, &reason, 256) != RD_KAFKA_CONF_OK {
            throw Failure(description: "`properties`: " + text(reason))
        }
        library.rd_kafka_conf_set_opaque(settings, Unmanaged.passUnretained(self).toOpaque())
        library.rd_kafka_conf_set_log_cb(settings, nil)
        library.rd_kafka_conf_set_dr_msg_cb(settings) { _, message, context in
            guard let context, let error = message?.pointee.err else { return }
            let producer = Unmanaged<KafkaProducer>.fromOpaque(context).takeUnretainedValue()
            producer.unconfirmed -= 1
            if producer.error == RD_KAFKA_RESP_ERR_NO_ERROR { producer.error = error }
        }
        library.rd_kafka_conf_set_error_cb(settings) { _, code, reason, context in
            guard let context, code != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN.rawValue else { return }
            Unmanaged<KafkaProducer>.fromOpaque(context).takeUnretainedValue().cause = text(reason)
        }
        handle = library.rd_kafka_new(RD_KAFKA_PRODUCER, settings, &reason, 256)
        guard handle != nil else { throw Failure(description: text(reason)) }
        topic = library.rd_kafka_topic_new(handle, name, nil)
        guard topic != nil else { throw failure(library.rd_kafka_last_error()) }
    }

    deinit {
        guard let handle else { return }
        _ = library.rd_kafka_purge(
            handle, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT | RD_KAFKA_PURGE_F_NON_BLOCKING)
        if let topic { library.rd_kafka_topic_destroy(topic) }
        library.rd_kafka_destroy(handle)
    }

    /// Throws if the topic is missing or forbidden, which a record would show only by its timeout.
    func checkTopic(within timeout: Duration) throws(Failure) {
        var metadata: UnsafePointer<rd_kafka_metadata>?
        let code = library.rd_kafka_metadata(handle, 0, topic, &metadata, Int32(timeout.nanoseconds / 1_000_000))
        _ = library.rd_kafka_poll(handle, 0)
        guard code == RD_KAFKA_RESP_ERR_NO_ERROR, let metadata else { throw failure(code) }
        defer { library.rd_kafka_metadata_destroy(metadata) }
        let state = metadata.pointee.topic_cnt > 0 ? metadata.pointee.topics[0].err : RD_KAFKA_RESP_ERR_NO_ERROR
        // A topic that the broker is creating has no leader yet.
        guard [RD_KAFKA_RESP_ERR_NO_ERROR, RD_KAFKA_RESP_ERR_LEADER_NOT_AVAILABLE].contains(state) else {
            throw failure(state)
        }
    }

    /// Returns when all in-sync replicas have all records. A time of 0 stands for now.
    func produce(_ records: [[UInt8]], times: [Int64], key: String, within timeout: Duration) throws(Failure) {
        let deadline = ContinuousClock.now + timeout
        var key = Array(key.utf8)
        for (var record, time) in zip(records, times) {
            let fault = record.withUnsafeMutableBytes { value in
                key.withUnsafeMutableBytes { key in
                    let fields = [
                        rd_kafka_vu_t(vtype: RD_KAFKA_VTYPE_RKT, u: .init(rkt: topic)),
                        rd_kafka_vu_t(vtype: RD_KAFKA_VTYPE_MSGFLAGS, u: .init(i: RD_KAFKA_MSG_F_COPY)),
                        rd_kafka_vu_t(
                            vtype: RD_KAFKA_VTYPE_KEY, u: .init(mem: .init(ptr: key.baseAddress, size: key.count))),
                        rd_kafka_vu_t(
                            vtype: RD_KAFKA_VTYPE_VALUE, u: .init(mem: .init(ptr: value.baseAddress, size: value.count))
                        ),
                        rd_kafka_vu_t(vtype: RD_KAFKA_VTYPE_TIMESTAMP, u: .init(i64: time)),
                    ]
                    return library.rd_kafka_produceva(handle, fields, fields.count)
                }
            }
            if let fault {
                defer { library.rd_kafka_error_destroy(fault) }
                throw failure(library.rd_kafka_error_code(fault))
            }
            unconfirmed += 1
        }
        while unconfirmed > 0 {
            guard !Task.isCancelled, ContinuousClock.now < deadline else { throw failure(RD_KAFKA_RESP_ERR__TIMED_OUT) }
            _ = library.rd_kafka_poll(handle, 200)
            guard error == RD_KAFKA_RESP_ERR_NO_ERROR else { throw failure(error) }
        }
        cause = nil
    }

    private func failure(_ code: rd_kafka_resp_err_t) -> Failure {
        let advice =
            switch code {
            case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART: "create it, or change `topic`"
            case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED: "the user needs to describe and write it"
            case RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED:
                #"allow idempotent writes, or set "enable.idempotence" = "false""#
            default: cause
            }
        return Failure(description: text(library.rd_kafka_err2str(code)) + (advice.map { "; " + $0 } ?? ""), code: code)
    }
}
