import Devices
import Model

/// Checks that need all sections: duplicates, and readings that would return to their gateway.
struct CrossChecks {
    let findings: Findings
    let gateway: String
    let brokers: [Located<BrokerConfiguration>]
    let devices: [Located<DeviceConfiguration>]
    let uploads: [Located<UploadConfiguration>]
    let cluster: ClusterConfiguration?

    func run() {
        reportDuplicates(of: devices, "two devices read") { device in
            guard let gpio = device.source.pin else { return [] }
            return switch gpio.line {
            case .number(let number): ["line \(number) of \(gpio.chip)"]
            case .name(let name): ["line \(name) of \(gpio.chip)"]
            }
        }
        reportDuplicates(of: devices, "two devices use the topic") { device in
            guard case .mqtt(let mqtt) = device.source else { return [] }
            return mqtt.topics.compactMap(Self.filter).map { "\($0.subscription) of broker \(mqtt.broker)" }
        }
        for device in devices { noteMixedSeries(device) }
        reportDuplicates(of: uploads, "two uploads go to") { [Self.target($0.target)] }
        reportDuplicates(of: brokers, "two brokers have one client_id at the same address:") {
            ["\($0.clientID) \($0.address)"]
        }
        for upload in uploads { reportLoop(upload) }
        reportOwnTopics()
        for broker in brokers where cluster != nil { noteClientID(broker) }
        if uploads.isEmpty {
            findings.note(at: TextPosition(line: 1, column: 1), "there is no [[upload]]: readings stay on this gateway")
        }
    }

    private func reportDuplicates<Part>(of parts: [Located<Part>], _ what: String, by keys: (Part) -> [String]) {
        var first: [String: TextPosition] = [:]
        for part in parts {
            for name in keys(part.value) {
                if let place = first[name] {
                    findings.fault(
                        at: part.position, "\(what) \(quotedName(name))",
                        suggestion: "the first begins on line \(place.line)")
                } else {
                    first[name] = part.position
                }
            }
        }
    }

    /// Notes wildcard topics whose values would be mixed in one series, because neither device nor metric follows from
    /// the topic.
    private func noteMixedSeries(_ device: Located<DeviceConfiguration>) {
        guard case .mqtt(let source) = device.value.source, source.devicePath.isEmpty,
            source.decoder == .json || source.decoding.metric != nil
        else { return }
        for topic in source.topics {
            guard let filter = Self.filter(topic), !filter.namesMetric,
                topic.contains("+") || (topic.hasSuffix("#") && !filter.hasCapture),
                !filter.hasCapture || source.decoder.isPlain
            else { continue }
            findings.note(
                at: device.position,
                "all topics that match \(quoted(topic)) give the same series, so their values are mixed",
                suggestion: "write {device} or {metric} for the level in which they differ")
        }
    }

    /// Notes a fixed client id in a cluster, as all its gateways may have the same configuration except for their
    /// names.
    private func noteClientID(_ broker: Located<BrokerConfiguration>) {
        let id = broker.value.clientID
        guard broker.value.shared, id != "covey-\(gateway)" else { return }
        findings.note(
            at: broker.position,
            "client_id \(quoted(id)) must be unique: if another gateway uses it at this broker, this gateway is disconnected",
            suggestion: "omit client_id: the default contains the gateway's name")
    }

    private func quotedName(_ name: String) -> String { name.contains(" ") ? name : quoted(name) }

    private static func filter(_ topic: String) -> TopicFilter? {
        do throws(TopicFilterError) { return try TopicFilter(topic) } catch { return nil }
    }

    private static func target(_ target: UploadConfiguration.Target) -> String {
        switch target {
        case .http(let http): http.url
        case .mqtt(let mqtt): "\(mqtt.topic) of broker \(mqtt.broker)"
        case .file(let file): file.path
        }
    }

    /// Reports a device that would receive the messages of an upload and store them again, in an endless loop.
    private func reportLoop(_ upload: Located<UploadConfiguration>) {
        guard case .mqtt(let target) = upload.value.target else { return }
        let topic = target.topic.split(separator: "{gateway}", omittingEmptySubsequences: false).joined(
            separator: gateway)
        for device in devices {
            guard case .mqtt(let source) = device.value.source, source.broker == target.broker,
                source.topics.contains(where: { Self.filter($0)?.match(topic) != nil })
            else { continue }
            findings.fault(
                at: upload.position,
                "device \(quoted(device.value.id)) receives the messages of this upload: readings would loop",
                suggestion: "its section begins on line \(device.position.line)")
        }
    }

    private func reportOwnTopics() {
        for device in devices {
            guard case .mqtt(let source) = device.value.source,
                let broker = brokers.first(where: { $0.value.name == source.broker }), broker.value.publish,
                let topic = source.topics.first(where: {
                    Self.filter($0)?.match("covey/\(gateway)/device/metric") != nil
                })
            else { continue }
            findings.fault(
                at: device.position,
                "the topic \(quoted(topic)) also matches the gateway's own topics covey/\(gateway)/…: readings would loop",
                suggestion: "publish = false in [[broker]] \(quoted(source.broker)), or a narrower topic")
        }
    }
}
