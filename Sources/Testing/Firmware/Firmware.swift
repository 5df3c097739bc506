// Pure.
package import Model

/// An MQTT message of a device, or for one.
package struct Publication: Hashable, Sendable {
    package let topic: String
    package let payload: String
    package let isRetained: Bool
    package let qos: UInt8

    package init(_ topic: String, _ payload: String, isRetained: Bool = false, qos: UInt8 = 0) {
        self.topic = topic
        self.payload = payload
        self.isRetained = isRetained
        self.qos = qos
    }
}

/// What the weather or a person does to a device.
package enum Handling: Hashable, Sendable {
    case set(metric: String, Measured)
    /// Somebody uses the button of its relay.
    case press(isOn: Bool)
    /// Its load draws too much, so that its protection switches it off.
    case overload
    /// The battery of a radio device is taken out or put in.
    case battery(isIn: Bool)
    case rename(String)
}

/// How a device uses its broker.
package struct ClientSettings: Sendable {
    package let will: Publication
    package var subscription: String?
    /// As `covey init` asks for it, where the product has that setting.
    package var keepAlive: Duration = .seconds(10)
    /// The time from the loss of a connection to the next attempt.
    package var retryPause: Duration = .seconds(5)
}

/// The program of an MQTT client, with the factory's settings. It has no code of a gateway.
///
/// Each function returns what the device publishes. That is lost unless it has a connection.
package protocol Firmware: Sendable {
    var client: ClientSettings { get }
    /// `true` while it wants no connection.
    var isAsleep: Bool { get }
    /// `nil` without a relay. It is meaningless while the device has no power.
    var isOn: Bool? { get }
    /// Starts the device when it gets power.
    mutating func boot(now: UnixTime)
    /// Returns its last words before an orderly stop.
    var farewell: [Publication] { get }
    mutating func connected(now: UnixTime) -> [Publication]
    /// Call it once a second while it has power.
    mutating func advance(to now: UnixTime) -> [Publication]
    mutating func receive(_ message: Publication, now: UnixTime) -> [Publication]
    /// - Parameter device: Its own name, or that of a device behind it.
    mutating func apply(_ handling: Handling, to device: String, now: UnixTime) -> [Publication]
}

extension Firmware {
    package var isAsleep: Bool { false }
    package var isOn: Bool? { nil }
    package var farewell: [Publication] { [] }
    package mutating func receive(_ message: Publication, now: UnixTime) -> [Publication] { [] }
}

extension UnixTime {
    static func + (time: UnixTime, length: Duration) -> UnixTime {
        UnixTime(time.rawValue + length.nanoseconds / 1_000_000)
    }
}

extension UnixTime? {
    /// Returns `true` and forgets the time, once it has come.
    mutating func expires(at now: UnixTime) -> Bool {
        guard let time = self, time <= now else { return false }
        self = nil
        return true
    }
}
