import ConnectorKit
import Decoders
import Devices
import Drivers
import Settings

/// Checks of ``BrokerTopics``: readings that would return to their gateway, and what the access list cannot separate.
struct TopicChecks {
    let findings: Findings
    let configuration: GatewayConfiguration

    func run(_ elements: Elements) {
        for upload in elements.uploads { check(upload, devices: elements.devices) }
        for device in elements.devices { noteReservedTopic(device) }
    }

    private func check(_ upload: Located<UploadConfiguration>, devices: [Located<DeviceConfiguration>]) {
        guard let use = upload.value.target.brokerUse else { return }
        let topics = BrokerTopics(configuration, at: use.broker)
        let published = topics.publication(of: use).named[0]
        let example = use.topic.replacing("{gateway}", with: configuration.gateway.name)
        var hasLoop = false
        for device in devices {
            guard let source = device.value.mqtt, source.broker == use.broker else { continue }
            func reads(_ topic: String) -> Bool {
                source.topics.contains { (try? TopicFilter($0))?.match(topic) != nil }
            }
            guard reads(example) || reads(published) else { continue }
            hasLoop = true
            let message = "device \(quoted(device.value.id)) receives the messages of this upload: readings would loop"
            let suggestion = "its section begins \(device.position.reference)"
            if reads(example) {
                findings.addError(at: upload.position, message, suggestion: suggestion)
            } else {
                // Earlier versions accept a loop through the name of the site.
                findings.toleratedFault(at: upload.position, message, suggestion: suggestion)
            }
        }
        guard !hasLoop, use.broker == configuration.ownBroker?.name,
            topics.denials.narrowed[topics.publication(of: use).filter] != nil, !topics.canClose(published)
        else { return }
        findings.note(
            at: upload.position,
            "sensors can read and forge the messages of this upload, as closing \(quoted(published)) could cut devices off",
            suggestion: "begin its topic with a level that no device uses")
    }

    private func noteReservedTopic(_ device: Located<DeviceConfiguration>) {
        guard let source = device.value.mqtt, source.broker == configuration.ownBroker?.name else { return }
        let reserved = BrokerTopics.filters(of: source).first { topic in
            BrokerTopics.reservedFilters.contains { BrokerTopics.filter($0, covers: topic) }
        }
        guard let reserved else { return }
        findings.note(
            at: device.position,
            "the topic \(quoted(reserved)) is reserved for Covey, so the broker drops the messages of the login sensor there",
            suggestion: "choose another topic, or give the device the login operator")
    }
}
