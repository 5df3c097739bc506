import CMosquitto
import Environment
import Model
import Synchronization

/// Reads retained messages on a short connection of its own. A link cannot subscribe while it holds acknowledgements
/// back.
final class RetainedMessage: ConnectionOwner {
    private var payloads: [String: [UInt8]] = [:]
    private var isComplete = false

    private static let payloadLimit = 1024

    /// Returns the payloads by their topics. It has none that this client may not read.
    static func read(_ topic: String, from broker: BrokerSettings, on thread: LinkThread) throws(LinkEnd) -> [String:
        [UInt8]]
    {
        var settings = broker
        settings.clientID += "-look"
        let reader = RetainedMessage()
        var opened: Connection?
        var attempts = Attempts(settings, seed: 0)
        try attempts.connect(on: thread) { version throws(LinkEnd) in
            let connection = try Connection(settings: settings, version: version, session: .clean, will: nil)
            connection.owner = reader
            opened = connection
            return connection
        }
        guard let connection = opened else { return [:] }
        // The answer to the second request follows the retained message.
        for request in [connection.subscribe(topic, qos: 0, keepsRetainFlag: false), connection.unsubscribe([topic])] {
            if case .failure(let failure) = request { throw .failure(failure) }
        }
        let deadline = monotonicNow().advanced(by: settings.reconnect.connectTimeout)
        while !reader.isComplete {
            if connection.wantsWrite { try connection.write() }
            let ready = try connection.wait(on: thread, write: connection.wantsWrite, deadline: deadline)
            if ready.isReadable || ready.isBroken { try connection.read() }
        }
        connection.sendDisconnect()
        // The library reports the end of a connection as an error even if it was asked for.
        try? connection.write()
        return reader.payloads
    }

    func received(_ message: mosquitto_message, properties: MessageProperties) {
        guard payloads.count < Limits.series else { return }
        let length = min(Int(message.payloadlen), Self.payloadLimit)
        payloads[String(cString: message.topic)] = Array(UnsafeRawBufferPointer(start: message.payload, count: length))
    }

    func unsubscribed(messageID: Int32) { isComplete = true }
    func logged(_ line: UnsafePointer<CChar>) {}
    func subscribed(messageID: Int32, codes: [Int32]) {}
    func published(messageID: Int32, code: Int32) {}
}

extension BrokerSettings {
    /// The payload that the broker retains for a topic; `nil` if it has none, or cannot be reached.
    package func retainedMessage(_ topic: String) async -> [UInt8]? { await retainedMessages(topic)[topic] }

    /// The beginnings of the payloads that the broker retains for a filter, by their topics.
    package func retainedMessages(_ filter: String) async -> [String: [UInt8]] {
        await retainedMessagesIfReached(filter) ?? [:]
    }

    /// As ``retainedMessages(_:)``, but `nil` if the broker cannot be reached.
    package func retainedMessagesIfReached(_ filter: String) async -> [String: [UInt8]]? {
        let found = Mutex<[String: [UInt8]]?>(nil)
        try? await LinkThread.run(name: "mqtt-\(name)", heartbeat: {}) { thread in
            let payloads = try? RetainedMessage.read(filter, from: self, on: thread)
            found.withLock { $0 = payloads }
        }
        return found.withLock(\.self)
    }
}
