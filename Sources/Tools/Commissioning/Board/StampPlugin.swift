/// The plugin with which Covey's brokers stamp their messages and protect their sessions.
/// `Deploy/install-stamps` copies and tries it.
enum StampPlugin {
    static let file = "/var/lib/covey-stamps/stamps.so"
    /// The package removes it before a downgrade or a removal.
    static let settingsFile = BrokerFiles.mosquittoFolder + "/conf.d/covey-stamps.conf"

    private static let installers = ["/usr/lib/covey/install-stamps", "/usr/local/lib/covey/install-stamps"]

    /// Seconds after which a queue that no gateway reads is saved.
    private static let saveInterval = 60

    static let removal = ServiceFile(path: settingsFile, text: nil, effect: .restartBroker)

    /// The settings name the plugin only while mosquitto starts with it. Each update tries that anew, as mosquitto may
    /// have changed.
    ///
    /// - Parameter text: The new settings of `files`.
    static func settings(beside files: BrokerFiles, with text: String, limit: QueueLimit, on system: BoardSystem)
        -> ServiceFile
    {
        guard let installer = installers.first(where: system.has), system.succeeds(installer) else { return removal }
        let broker = system.mosquittoSettings(with: text, in: files)
        // The plugin limits messages with QoS 0. An owner's limits can only raise that, as they never applied to those.
        let configured = broker["max_queued_messages"].flatMap { Int32($0) }.map(Int.init) ?? limit.messages
        let messages = configured == 0 ? 0 : max(configured, limit.messages)
        let configuredBytes = broker["max_queued_bytes"].flatMap { Int($0) } ?? 0
        let bytes = max(configuredBytes, messages * (limit.bytes / limit.messages))
        let settings = """
            # Written by Covey, which replaces it.
            plugin \(file)
            plugin_opt_settings \(files.settingsFile)
            plugin_opt_access_list \(files.accessFile)
            plugin_opt_database \(broker.databaseFile)
            plugin_opt_save_interval \(broker["autosave_interval"] == nil ? saveInterval : 0)
            plugin_opt_queue_messages \(messages)
            plugin_opt_queue_bytes \(bytes)
            plugin_opt_max_queued_messages \(configured)
            plugin_opt_max_queued_bytes \(configuredBytes)

            """
        return ServiceFile(path: settingsFile, text: settings, effect: .restartBroker)
    }
}
