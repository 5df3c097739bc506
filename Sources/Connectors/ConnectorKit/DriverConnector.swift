package import Devices
package import Settings

/// The settings of one `[[device]]` that belong to its driver.
package protocol DriverConnector: Connector {
    /// `true` if the driver can tell senders apart, so that `id` may contain `{device}`.
    static var namesDevices: Bool { get }
    /// Words that users try in place of ``Connector/name``. `covey check` corrects them.
    static var otherNames: [String] { get }

    /// A new driver with each call.
    var input: DeviceInput { get }
    /// What the device cannot share with others, or only on the same terms.
    var claims: [ResourceClaim] { get }
    /// The values that the driver polls on the network, in words that are equal on all gateways. Empty for those that
    /// only this board reaches.
    var polledValues: [String] { get }
    /// The TCP address that the driver opens, if any.
    var listenAddress: HostPort? { get }
    /// The file with the token that senders must give, for a driver that listens.
    var senderTokenFile: String? { get }

    /// Which gateways of a site can read the device.
    var reach: DeviceReach { get }
    /// `nil` unless the driver itself sends commands to the device.
    var commandTaker: (any CommandTaker)? { get }
    /// Its check in `covey doctor`, which must change nothing. The default has no findings.
    func probe(_ probe: DriverProbe) async -> [Finding]
}

extension DriverConnector {
    package static var namesDevices: Bool { false }
    package static var otherNames: [String] { [] }
    package var claims: [ResourceClaim] { [] }
    package var polledValues: [String] { [] }
    package var listenAddress: HostPort? { nil }
    package var senderTokenFile: String? { nil }
    package var reach: DeviceReach { .board }
    package var commandTaker: (any CommandTaker)? { nil }

    package func probe(_ probe: DriverProbe) async -> [Finding] { [] }
}

/// Which gateways of a site can read a device.
package enum DeviceReach: Hashable, Sendable {
    /// It is hardware or a program of one board.
    case board
    /// It sends to whichever gateway it reaches.
    case anyGateway
    /// One gateway must poll this server for all. The driver calls ``LocalPort/reached(_:)``.
    case polled(HostPort)
    /// One of the gateways that have the program must run it for all. The driver calls ``LocalPort/reached(_:)``.
    case program

    /// `true` if reading the device is a duty in a site.
    package var isDuty: Bool { self != .board && self != .anyGateway }
}

/// Where the values of a device come from.
package enum DeviceInput: Sendable {
    /// A driver that can wait for the disk. Most are of this kind.
    case local(any LocalDriver)
    /// A driver that must never wait, such as that of a GPIO line.
    case sampled(any Driver)
    /// Another part of the gateway provides them: the link to a broker, or the service of the outputs.
    case provided
}

/// A line, a port, a bus or a topic that a device uses.
package struct ResourceClaim: Sendable {
    /// The message if another device has the same claim. It also identifies the resource.
    package let conflict: String
    /// Devices with equal terms share the resource; `nil` if it cannot be shared.
    package let terms: String?

    package init(conflict: String, terms: String? = nil) {
        self.conflict = conflict
        self.terms = terms
    }
}

/// What `covey doctor` gives to the probe of a driver.
package struct DriverProbe: Sendable {
    /// The device in the gateway that uses the configuration.
    package enum State: Sendable {
        /// No gateway runs, so the probe may use the hardware.
        case stopped
        case running
        /// The gateway runs with an earlier configuration.
        case absent
        case failing(String)
    }

    /// The name of the check: `gpio door`.
    package let check: String
    package let state: State

    package init(check: String, state: State) {
        self.check = check
        self.state = state
    }
}

/// At most this many devices may accept commands, so that the claims of all of them fit one bucket.
package let commandDeviceLimit = 100
