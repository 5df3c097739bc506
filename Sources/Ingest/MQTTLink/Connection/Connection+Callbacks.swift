import CMosquitto
import Model

/// The callbacks of the library receive a pointer to the connection, which outlives its client.
private func connection(_ pointer: UnsafeMutableRawPointer?) -> Connection? {
    pointer.map { Unmanaged<Connection>.fromOpaque($0).takeUnretainedValue() }
}

extension Connection {
    func setCallbacks() {
        mosquitto_connect_v5_callback_set(client) { _, pointer, code, flags, properties in
            var seconds: UInt32 = 0
            let found = mosquitto_property_read_int32(
                properties, Int32(MQTT_PROP_SESSION_EXPIRY_INTERVAL.rawValue), &seconds, false)
            var identifiers: UInt8 = 1
            mosquitto_property_read_byte(
                properties, Int32(MQTT_PROP_SUBSCRIPTION_ID_AVAILABLE.rawValue), &identifiers, false)
            guard let connection = connection(pointer) else { return }
            connection.connectAck = ConnectAck(
                code: code, isSessionPresent: flags & 1 == 1, sessionExpiry: found == nil ? nil : seconds,
                supportsSubscriptionIdentifiers: connection.version != .version311 && identifiers != 0)
        }
        mosquitto_disconnect_v5_callback_set(client) { _, pointer, code, _ in
            connection(pointer)?.disconnectCode = code
        }
        mosquitto_message_v5_callback_set(client) { _, pointer, message, properties in
            guard let message else { return }
            connection(pointer)?.owner?.received(message.pointee, properties: MessageProperties(list: properties))
        }
        mosquitto_subscribe_callback_set(client) { _, pointer, messageID, count, granted in
            let codes = Array(UnsafeBufferPointer(start: granted, count: Int(count)))
            connection(pointer)?.owner?.subscribed(messageID: messageID, codes: codes)
        }
        mosquitto_unsubscribe_callback_set(client) { _, pointer, messageID in
            connection(pointer)?.owner?.unsubscribed(messageID: messageID)
        }
        mosquitto_publish_v5_callback_set(client) { _, pointer, messageID, code, _ in
            connection(pointer)?.owner?.published(messageID: messageID, code: code)
        }
    }

    /// Turns the library's log on or off. With a callback the library formats every line, which costs more than
    /// processing a message.
    func listenToLog(_ isOn: Bool) {
        guard isOn else { return mosquitto_log_callback_set(client, nil) }
        mosquitto_log_callback_set(client) { _, pointer, level, line in
            guard let line, let connection = connection(pointer) else { return }
            if level == MOSQ_LOG_DEBUG {
                connection.owner?.logged(line)
            } else if level == MOSQ_LOG_ERR || level == MOSQ_LOG_WARNING {
                connection.note(String(cString: line))
            }
        }
    }

    /// Subscribes to filters with QoS 1 and returns the packet's id. With MQTT 5, retained messages are sent only for
    /// new subscriptions and not on every reconnect, which MQTT 3.1.1 cannot avoid, unless `wantsRetained` is set.
    /// `identifier`: subscription identifier that the broker adds to matching messages.
    func subscribe(_ filters: [String], identifier: UInt32? = nil, wantsRetained: Bool = false) -> Result<
        Int32, LinkFailure
    > {
        var properties: OpaquePointer?
        defer { mosquitto_property_free_all(&properties) }
        if let identifier {
            mosquitto_property_add_varint(
                &properties, Int32(MQTT_PROP_SUBSCRIPTION_IDENTIFIER.rawValue), identifier)
        }
        let option = wantsRetained ? MQTT_SUB_OPT_SEND_RETAIN_ALWAYS : MQTT_SUB_OPT_SEND_RETAIN_NEW
        return request(filters) { messageID, count, pointers in
            mosquitto_subscribe_multiple(
                client, messageID, count, pointers, 1, Int32(option.rawValue), properties)
        }
    }

    /// Subscribes to one filter. `keepsRetainFlag` needs MQTT 5.
    func subscribe(_ filter: String, qos: Int32, keepsRetainFlag: Bool) -> Result<Int32, LinkFailure> {
        let options = keepsRetainFlag ? Int32(MQTT_SUB_OPT_RETAIN_AS_PUBLISHED.rawValue) : 0
        return request([filter]) { mosquitto_subscribe_multiple(client, $0, $1, $2, qos, options, nil) }
    }

    /// Queues one message with QoS 0, not retained. Returns `false` if the library refuses it.
    ///
    /// - Parameter lifetime: How long the broker may keep the message for a subscriber that is offline (MQTT 5).
    func publishAtMostOnce(topic: String, payload: [UInt8], lifetime: Duration?) -> Bool {
        var properties: OpaquePointer?
        defer { mosquitto_property_free_all(&properties) }
        if let lifetime, version != .version311 {
            // mosquitto compares whole seconds, and so keeps a message for up to one more. To it, 0 means no expiry.
            let seconds = UInt32(clamping: max(1, lifetime.components.seconds - 1))
            mosquitto_property_add_int32(&properties, Int32(MQTT_PROP_MESSAGE_EXPIRY_INTERVAL.rawValue), seconds)
        }
        let result = mosquitto_publish_v5(client, nil, topic, Int32(payload.count), payload, 0, false, properties)
        return result == MOSQ_ERR_SUCCESS.result
    }

    func unsubscribe(_ filters: [String]) -> Result<Int32, LinkFailure> {
        request(filters) { messageID, count, pointers in
            mosquitto_unsubscribe_multiple(client, messageID, count, pointers, nil)
        }
    }

    /// Queues one message with QoS 1 and returns its id. The library copies topic and payload.
    /// - Parameter retain: If the broker does not support retained messages, the message is sent without this flag, so
    ///   that current subscribers get it.
    func publish(topic: String, payload: [UInt8], retain: Bool) -> Result<Int32, LinkFailure> {
        var messageID: Int32 = 0
        let result = mosquitto_publish(client, &messageID, topic, Int32(payload.count), payload, 1, retain)
        if result == MOSQ_ERR_RETAIN_NOT_SUPPORTED.result, retain {
            return publish(topic: topic, payload: payload, retain: false)
        }
        guard result == MOSQ_ERR_SUCCESS.result else { return .failure(rejected(result)) }
        return .success(messageID)
    }

    /// Queues DISCONNECT after everything else.
    func sendDisconnect() {
        mosquitto_disconnect(client)
    }

    private func request(
        _ filters: [String],
        _ call: (UnsafeMutablePointer<Int32>, Int32, UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>) -> Int32
    ) -> Result<Int32, LinkFailure> {
        var copies = filters.map { filter in
            let bytes = UnsafeMutablePointer<CChar>.allocate(capacity: filter.utf8.count + 1)
            for (index, byte) in filter.utf8.enumerated() { bytes[index] = CChar(bitPattern: byte) }
            bytes[filter.utf8.count] = 0
            return Optional(bytes)
        }
        defer { copies.forEach { $0?.deallocate() } }
        var messageID: Int32 = 0
        let result = copies.withUnsafeMutableBufferPointer { call(&messageID, Int32($0.count), $0.baseAddress!) }
        guard result == MOSQ_ERR_SUCCESS.result else { return .failure(rejected(result)) }
        return .success(messageID)
    }

    private func rejected(_ result: Int32) -> LinkFailure {
        switch mosq_err_t(result) {
        case MOSQ_ERR_OVERSIZE_PACKET, MOSQ_ERR_PAYLOAD_SIZE:
            LinkFailure(.tooLarge, "larger than the broker accepts: raise its max_packet_size")
        case MOSQ_ERR_INVAL, MOSQ_ERR_MALFORMED_UTF8:
            LinkFailure(.refused, "not a valid MQTT topic: wildcards stand alone between slashes, and # comes last")
        case MOSQ_ERR_QOS_NOT_SUPPORTED:
            LinkFailure(.refused, "the broker does not support QoS 1")
        default:
            LinkFailure(.refused, String(cString: mosquitto_strerror(result)))
        }
    }
}
