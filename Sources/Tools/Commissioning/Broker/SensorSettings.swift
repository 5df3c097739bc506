import Console
import Gateway
import Glibc
import Model
import Posix
import Settings
import TOMLConfiguration

/// What to enter in a sensor, in the words of each firmware.
package struct SensorSettings {
    private let host: String
    private let port: Int
    private let password: String
    private let user: String

    package init(host: String, port: Int, user: String = "sensor", password: String) {
        self.user = user
        self.host = host
        self.port = port
        self.password = password
    }

    /// Those of the site's address, or else of the mosquitto that `covey init` has opened.
    package init(configuration path: String) throws {
        guard access(path, R_OK) == 0 || errno != EACCES else {
            throw Failure(.usage, "\(path): permission denied; try it with sudo")
        }
        if case .success(let local) = GatewayConfiguration.load(path: path, files: .none) {
            if let setup = try BrokerSetup.read(SiteStore.resolution(of: local).configuration),
                let address = setup.address
            {
                self.init(
                    host: address.host, port: address.port, user: setup.sensors[0].name,
                    password: setup.sensors[0].password)
                return
            }
        }
        switch LocalBroker.state {
        case .open:
            let sensor = try LocalBroker.setup.sensors[0]
            self.init(
                host: FoundInterface.main?.host ?? "ADDRESS-OF-THIS-BOARD", port: LocalBroker.port,
                user: sensor.name, password: sensor.password)
        case .foreign(let reason):
            throw Failure(.unhealthy, "Covey has no password for sensors, as it has not set up the broker: \(reason)")
        case .missing, .closed:
            throw Failure(.unhealthy, "no broker is set up for sensors: run \(LocalBroker.command)")
        }
    }

    /// In seconds. Until a sensor notices that its broker has died, its messages go into the dead connection. A single
    /// board prints it too, so that a second one needs no visit to each sensor.
    package static let keepAlive: Int = 10

    /// They are meant to be copied, so they must not be wrapped.
    package var lines: [String] {
        let quoted = Escaped.yaml(password)
        // A semicolon would end the command.
        let command =
            "  Backlog MqttKeepAlive \(Self.keepAlive); MqttHost \(host); MqttPort \(port); MqttUser \(user); MqttPassword \(password)"
        return ["Tasmota: Configuration > Configure MQTT"]
            + ["  Host \(host)   Port \(port)   User \(user)   Password \(password)"]
            + (password.contains(";")
                ? ["  and in its Console: MqttKeepAlive \(Self.keepAlive)"] : ["  or in its Console:", command]) + [
                "",
                "Shelly: Settings > MQTT. Enable it, with \"RPC status notifications over MQTT\"",
                "  Server \(host):\(port)   Username \(user)   Password \(password)",
                "  Gen 1 has these under Internet & Security > Advanced - Developer Settings, with Keep alive \(Self.keepAlive)",
                "",
                "ESPHome: in the node's YAML file. Remove api: unless Home Assistant uses it",
                "  mqtt:", "    broker: \(host)", "    port: \(port)", "    username: \(user)",
                "    password: \(quoted)", "    keepalive: \(Self.keepAlive)s",
                "",
                "zigbee2mqtt: in configuration.yaml",
                "  mqtt:", "    server: mqtt://\(host):\(port)", "    user: \(user)", "    password: \(quoted)",
                "    keepalive: \(Self.keepAlive)",
            ]
    }
}
