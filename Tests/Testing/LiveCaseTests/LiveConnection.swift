import CMosquitto
import Firmware

@testable import PlantSimulator

/// The connection of a device to a real broker. A device without Wi-Fi or power just stops using its socket.
final class LiveConnection: DeviceConnection {
    private(set) var isOpen = true
    private var client: OpaquePointer?
    private let isInReach: () -> Bool
    private let receive: (Publication) -> Void
    private var waiting: [Publication] = []

    init?(
        _ name: String, _ settings: ClientSettings?, port: Int, isInReach: @escaping () -> Bool = { true },
        receive: @escaping (Publication) -> Void
    ) {
        guard isInReach() else { return nil }
        (self.isInReach, self.receive) = (isInReach, receive)
        mosquitto_lib_init()
        client = mosquitto_new(name, true, Unmanaged.passUnretained(self).toOpaque())
        mosquitto_int_option(client, MOSQ_OPT_SEND_MAXIMUM, 1000)
        mosquitto_message_callback_set(client) { _, context, message in
            guard let context, let message = message?.pointee else { return }
            let payload = UnsafeRawBufferPointer(start: message.payload, count: Int(message.payloadlen))
            let publication = Publication(String(cString: message.topic), String(decoding: payload, as: UTF8.self))
            Unmanaged<LiveConnection>.fromOpaque(context).takeUnretainedValue().receive(publication)
        }
        if let will = settings?.will {
            mosquitto_will_set(
                client, will.topic, Int32(will.payload.utf8.count), will.payload, Int32(will.qos), will.isRetained)
        }
        let keepAlive = Int32(settings?.keepAlive.components.seconds ?? 60)
        guard mosquitto_connect(client, "127.0.0.1", Int32(port), keepAlive) == 0 else { return nil }
    }

    deinit { mosquitto_destroy(client) }

    /// Sends and receives what waits.
    func advance() {
        guard isOpen, isInReach() else { return }
        while !waiting.isEmpty { publish(waiting.removeFirst()) }
        isOpen = (0..<20).allSatisfy { _ in mosquitto_loop(client, 0, 1) == 0 }
    }

    func subscribe(to filter: String) { mosquitto_subscribe(client, nil, filter, 0) }

    func publish(_ message: Publication) {
        guard isInReach() else { return waiting.append(message) }
        mosquitto_publish(
            client, nil, message.topic, Int32(message.payload.utf8.count), message.payload, Int32(message.qos),
            message.isRetained)
    }

    func close() {
        mosquitto_disconnect(client)
        isOpen = false
    }

    func abandon() { isOpen = false }
}
