import Devices
import Model

extension GatewayConfiguration {
    /// The configuration as TOML, with all defaults written out. Reading it gives the same configuration. It contains
    /// no secrets, only the names of their files.
    package func describe() -> String {
        var writer = TOMLWriter()
        writer.section("[gateway]")
        writer.text("name", gateway.name)
        writer.text("data_dir", gateway.dataDirectory)
        writer.text("node", gateway.node?.description)
        writer.text("clock", gateway.clock.rawValue)
        writer.section("[api]")
        writer.text("socket", api.socket)
        writer.text("listen", api.listen?.description)
        writer.text("read_token_file", api.readTokenFile)
        writer.text("control_token_file", api.controlTokenFile)
        writer.text("cert_file", api.certFile)
        writer.text("key_file", api.keyFile)
        writer.section("[storage]")
        writer.size("ring_size", storage.ringSize)
        writer.duration("commit_window", storage.commitWindow)
        writer.raw("acks", "\(storage.acks)", unit: "gateways")
        writer.text("when_full", storage.whenFull.rawValue)
        if storage.whenFull == .downsample { writer.duration("downsample_window", storage.downsampleWindow) }
        writer.duration("clock_wait", storage.clockWait)
        if let keep = storage.keep {
            writer.duration("keep", keep)
        } else {
            writer.none("keep", "until the space is needed")
        }
        if storage.scrubInterval > .zero {
            writer.duration("scrub_interval", storage.scrubInterval)
        } else {
            writer.text("scrub_interval", "off")
        }
        if let endurance = storage.cardEndurance {
            writer.size("card_endurance", endurance)
        } else {
            writer.none("card_endurance", "not known")
        }
        writer.section("[log]")
        writer.text("level", log.level.rawValue)
        for broker in brokers { broker.write(to: &writer) }
        var ids: Set<String> = []
        for device in devices { device.write(to: &writer, isFirst: ids.insert(device.id).inserted) }
        if let cluster { cluster.write(to: &writer) }
        for upload in uploads { upload.write(to: &writer) }
        for bucket in buckets { bucket.write(to: &writer) }
        monitoring.write(to: &writer)
        return writer.output
    }
}

extension ClusterConfiguration {
    fileprivate func write(to writer: inout TOMLWriter) {
        writer.section("[cluster]")
        writer.text("listen", listen.description)
        writer.text("advertise", advertise?.description)
        writer.raw("seeds", "[" + seeds.map { TOMLWriter.quoted($0.description) }.joined(separator: ", ") + "]")
        writer.raw("mdns", "\(mdns)")
        writer.text("key_file", keyFile)
        writer.text("ca_file", certificates?.caFile)
        writer.text("cert_file", certificates?.certFile)
        writer.text("cert_key_file", certificates?.keyFile)
        switch replicas {
        case .all: writer.text("replicas", "all")
        case .count(let count): writer.raw("replicas", "\(count)")
        }
    }
}

extension TLSFiles {
    fileprivate func write(to writer: inout TOMLWriter) {
        writer.text("ca_file", caFile)
        writer.text("cert_file", certFile)
        writer.text("key_file", keyFile)
    }
}

extension BrokerConfiguration {
    fileprivate func write(to writer: inout TOMLWriter) {
        writer.section("[[broker]]")
        writer.text("name", name)
        writer.text("url", "\(tls == nil ? "mqtt" : "mqtts")://\(address)")
        tls?.write(to: &writer)
        writer.text("username", username)
        writer.text("password_file", passwordFile)
        writer.text("client_id", clientID)
        writer.text("publish_client_id", publishClientID)
        writer.text("alpn", alpn)
        writer.text("version", version.rawValue)
        writer.duration("keep_alive", keepAlive)
        writer.duration("session_expiry", sessionExpiry)
        writer.raw("receive_maximum", "\(receiveMaximum)", unit: "messages")
        if let silentAlarm { writer.duration("silent_alarm", silentAlarm) } else { writer.text("silent_alarm", "off") }
        writer.raw("publish", "\(publish)")
        writer.raw("shared", "\(shared)")
        if let control { writer.raw("control", "\(control)") }
    }
}

extension DeviceConfiguration {
    /// Only the first element of a device has its limits.
    fileprivate func write(to writer: inout TOMLWriter, isFirst: Bool) {
        writer.section("[[device]]")
        writer.text("id", id)
        writer.text("driver", source.driver.rawValue)
        if let (chip, line) = source.pin {
            writer.text("chip", chip)
            switch line {
            case .number(let number): writer.raw("line", "\(number)")
            case .name(let name): writer.text("line", name)
            }
        }
        switch source {
        case .mqtt(let mqtt): mqtt.write(to: &writer)
        case .gpio(let gpio): gpio.write(to: &writer)
        case .output(let pin, let rules):
            writer.text("mode", "output")
            writer.raw("active_low", "\(pin.activeLow)")
            rules.write(to: &writer)
        case .simulated(let simulated): simulated.write(to: &writer)
        case .local(let local): local.write(to: &writer)
        }
        if !rules.isEmpty { writer.raw("rules", TOMLWriter.table(rules.map { ($0.pattern.pattern, $0.inlineTable) })) }
        guard isFirst else { return }
        writer.duration("commit_window", commitWindow)
        writer.rate("max_rate", maximumRate)
        if let expectedInterval {
            writer.duration("expected_interval", expectedInterval)
        } else {
            writer.none("expected_interval", "never stale")
        }
        writer.raw("priority", "\(priority)", unit: "0 to 9")
    }
}

extension DeviceConfiguration.MQTTSource {
    fileprivate func write(to writer: inout TOMLWriter) {
        writer.text("broker", broker)
        if let discovery {
            writer.text("discover", discovery.format.rawValue)
            return writer.text("base_topic", discovery.base)
        }
        if topics.count == 1 { writer.text("topic", topics[0]) } else { writer.raw("topic", TOMLWriter.list(topics)) }
        PayloadFormat(decoder, decoding: decoding, naming: .payload(devicePath)).write(to: &writer)
        commands?.write(to: &writer)
    }
}

extension PayloadFormat {
    func write(to writer: inout TOMLWriter) {
        if case .payload(let paths) = naming { writer.list("device_path", paths) }
        writer.text("decoder", decoder.rawValue)
        if decoder.isPlain { writer.text("metric", decoding.metric) }
        if decoder == .number { writer.text("unit", decoding.unit) }
        if !decoding.paths.isEmpty { writer.raw("paths", paths) }
        if !decoding.units.isEmpty {
            let units = decoding.units.sorted { $0.key < $1.key }
            writer.raw("units", TOMLWriter.table(units.map { ($0.key, TOMLWriter.quoted($0.value)) }))
        }
        if decoder.hasZone { writer.text("time_zone", decoding.zone.name) }
        if decoder == .json { writer.text("time_path", decoding.timePath) }
        if decoder == .zigbee2mqtt { writer.text("base_topic", decoding.baseTopic) }
    }

    private var paths: String {
        if decoding.paths.allSatisfy({ $0.metric == nil }) {
            return TOMLWriter.list(decoding.paths.map(\.path))
        }
        let entries = decoding.paths.map { path in
            var members = [("path", TOMLWriter.quoted(path.path))]
            if let unit = path.unit { members.append(("unit", TOMLWriter.quoted(unit))) }
            if let kind = path.kind { members.append(("kind", TOMLWriter.quoted(kind.rawValue))) }
            let value = members.count == 1 ? TOMLWriter.quoted(path.path) : TOMLWriter.table(members)
            return (path.metric ?? path.path, value)
        }
        return TOMLWriter.table(entries)
    }
}

extension DeviceConfiguration.GPIOSource {
    fileprivate func write(to writer: inout TOMLWriter) {
        writer.text("mode", mode.rawValue)
        writer.text("edge", edge.rawValue)
        writer.text("bias", bias.rawValue)
        writer.raw("active_low", "\(activeLow)")
        if edge != .none { writer.duration("debounce", debounce) }
        if mode != .level || edge == .none { writer.duration("interval", interval) }
    }
}

extension SimulatedSettings {
    fileprivate func write(to writer: inout TOMLWriter) {
        writer.text("metric", metric)
        writer.text("unit", unit)
        writer.text("wave", wave.rawValue)
        writer.duration("period", period)
        writer.raw("amplitude", "\(amplitude)")
        writer.raw("mean", "\(mean)")
        writer.raw("noise", "\(noise)")
        writer.duration("interval", interval)
        writer.raw("seed", "\(seed)")
    }
}

extension UploadConfiguration {
    fileprivate func write(to writer: inout TOMLWriter) {
        writer.section("[[upload]]")
        writer.text("name", name)
        writer.text("sink", target.sink.rawValue)
        switch target {
        case .http(let http): http.write(to: &writer)
        case .mqtt(let mqtt):
            writer.text("broker", mqtt.broker)
            writer.text("topic", mqtt.topic)
            writer.raw("require_subscriber", "\(mqtt.needsSubscriber)")
        case .file(let file):
            writer.text("path", file.path)
            writer.size("rotate_at", file.rotateAt)
        case .postgres(let postgres):
            writer.text("url", postgres.url)
            writer.text("table", postgres.table)
            writer.text("password_file", postgres.passwordFile)
            writer.duration("timeout", postgres.timeout)
        case .kafka(let kafka):
            writer.list("servers", kafka.servers)
            writer.text("topic", kafka.topic)
            writer.raw(
                "properties", TOMLWriter.table(kafka.properties.sorted(by: <).map { ($0, TOMLWriter.quoted($1)) }))
            writer.text("password_file", kafka.passwordFile)
            writer.duration("timeout", kafka.timeout)
        case .homeAssistant(let broker, let prefix):
            writer.text("broker", broker)
            writer.text("discovery_prefix", prefix)
        case .sparkplug(let sparkplug):
            writer.text("broker", sparkplug.broker)
            writer.text("group", sparkplug.group)
            writer.text("primary_host", sparkplug.primaryHost)
            writer.raw("require_subscriber", "\(sparkplug.needsSubscriber)")
        }
        writer.list("only", filter.only.map(\.pattern))
        writer.list("except", filter.except.map(\.pattern))
        writer.raw("required", "\(required)")
        writer.duration("linger", linger)
        writer.rate("max_rate", maximumRate)
        writer.raw("chunks_in_flight", "\(chunksInFlight)", unit: "chunks of 512 readings")
    }
}

extension UploadConfiguration.HTTPTarget {
    func write(to writer: inout TOMLWriter) {
        writer.text("url", url)
        if !headers.isEmpty {
            writer.raw("headers", TOMLWriter.table(headers.map { ($0.name, TOMLWriter.quoted($0.value)) }))
        }
        writer.text("token_file", tokenFile)
        tls.write(to: &writer)
        writer.text("proxy", proxy?.url)
        writer.text("proxy_username", proxy?.username)
        writer.text("proxy_password_file", proxy?.passwordFile)
        writer.text("username", username)
        writer.text("password_file", passwordFile)
        if kind != .prometheus { writer.raw("gzip", "\(gzip)") }
        if kind == .http { writer.text("confirm", confirm) }
        writer.duration("timeout", timeout)
    }
}
