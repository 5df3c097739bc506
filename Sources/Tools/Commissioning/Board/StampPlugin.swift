/// The plugin with which Covey's brokers stamp their messages. `Deploy/install-stamps` copies and tries it.
enum StampPlugin {
    static let file = "/var/lib/covey-stamps/stamps.so"
    /// The package removes it before a downgrade or a removal.
    static let settingsFile = BrokerFiles.mosquittoFolder + "/conf.d/covey-stamps.conf"

    private static let installers = ["/usr/lib/covey/install-stamps", "/usr/local/lib/covey/install-stamps"]

    static let removal = ServiceFile(path: settingsFile, text: nil, effect: .restartBroker)

    /// The settings name the plugin only while mosquitto starts with it. Each update tries that anew, as mosquitto may
    /// have changed.
    static func settings(on system: BoardSystem) -> ServiceFile {
        guard let installer = installers.first(where: system.has), system.succeeds(installer) else { return removal }
        return ServiceFile(
            path: settingsFile, text: "# Written by Covey, which replaces it.\nplugin \(file)\n", effect: .restartBroker
        )
    }
}
