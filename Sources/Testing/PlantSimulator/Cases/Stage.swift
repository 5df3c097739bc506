import Firmware
import Model
import Rules

/// Where a case runs: at a simulated ``Site``, or with the real program.
protocol Stage: AnyObject {
    var timeline: Timeline { get }
    var hasWiFi: Bool { get set }
    /// The notifications that have arrived.
    var phone: [(at: Duration, members: [String: String])] { get }
    /// The gateways that run.
    var displays: [any Display] { get }

    /// Connects a device to its broker. Returns `nil` if that does not answer.
    func connect(
        _ name: String, _ client: ClientSettings, isInReach: @escaping () -> Bool,
        receive: @escaping (Publication) -> Void
    ) -> (any DeviceConnection)?
    /// Publishes a message of a sender without a model.
    func publish(_ publication: Publication)
    /// Begins a trouble of boards, gateways or their networks. Returns the function that ends it.
    func begin(_ trouble: Case.Trouble) -> () -> Void
    func order(_ words: [String], for device: String)
    /// Adds the text to the configuration, and reloads.
    func edit(adding text: String)
    func trace(_ text: @autoclosure () -> String)
}

/// The MQTT connection of a device.
protocol DeviceConnection: AnyObject {
    /// `false` once the device has noticed its end.
    var isOpen: Bool { get }
    /// Call it once a second while the device runs.
    func advance()
    func subscribe(to filter: String)
    func publish(_ publication: Publication)
    /// Ends it after the packets that are under way, without a will.
    func close()
    /// Ends it without a packet.
    func abandon()
}

/// What one gateway shows to its owner.
protocol Display {
    var name: String { get }
    /// As `covey latest` has them, by `DEVICE/METRIC`.
    var seriesStates: [String: ShownState] { get }
    /// The oldest first.
    func history(of series: String) -> [(value: Value, time: UnixTime)]
}
