import CMosquitto
import Glibc
import LogFormat

/// The MQTT 5 properties of a message. They are valid only during the library's callback.
struct MessageProperties {
    let list: OpaquePointer?

    /// Those of the subscriptions that the message matches, if they have any.
    var subscriptionIdentifiers: [UInt32] {
        guard list != nil else { return [] }
        let kind = Int32(MQTT_PROP_SUBSCRIPTION_IDENTIFIER.rawValue)
        var identifiers: [UInt32] = []
        var value: UInt32 = 0
        var next = mosquitto_property_read_varint(list, kind, &value, false)
        while next != nil {
            identifiers.append(value)
            next = mosquitto_property_read_varint(next, kind, &value, true)
        }
        return identifiers
    }

    /// The last one, as publishers and bridges may have brought others along.
    func stamp(of message: mosquitto_message) -> ClaimedStamp? {
        var stamp: ClaimedStamp?
        var next = list
        var skipsFirst = false
        while next != nil {
            var (name, value): (UnsafeMutablePointer<CChar>?, UnsafeMutablePointer<CChar>?)
            next = mosquitto_property_read_string_pair(
                next, Int32(MQTT_PROP_USER_PROPERTY.rawValue), &name, &value, skipsFirst)
            skipsFirst = true
            if let name, let value, strcmp(name, "covey") == 0 {
                stamp = ClaimedStamp(
                    UnsafeRawBufferPointer(start: value, count: strlen(value)), topic: message.topic,
                    payload: UnsafeRawBufferPointer(start: message.payload, count: Int(message.payloadlen)))
            }
            free(name)
            free(value)
        }
        return stamp
    }
}
