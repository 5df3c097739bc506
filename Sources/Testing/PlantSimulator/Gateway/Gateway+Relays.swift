import Devices
import Drivers
import Environment
import Firmware
import GatewaySetup
import Model
import Outputs
import Rules
import Settings
import TOMLConfiguration

/// What the daemon's `CommandService` and its publishing link keep for the relays.
struct RelayShell {
    var all: [String: MQTTRelay] = [:]
    /// The last state that the rules have sent to each.
    var sent: [String: (ticket: UInt64, isOn: Bool)] = [:]
    var connection: Connection?
}

extension Gateway {
    var notReadyReasons: [String: String] {
        relays.connection == nil ? relays.all.mapValues { _ in "the broker is not connected" } : [:]
    }

    func configureRelays() {
        let old = exchange(&relays.all, with: [:])
        for device in configuration.devices {
            guard let output = device.mqtt?.commands else { continue }
            let known = old[device.id]
            relays.all[device.id] = known?.output == output ? known : MQTTRelay(output, after: known)
        }
        if relays.all.mapValues(\.output) != old.mapValues(\.output) { relays.connection?.close() }
    }

    /// Call it once a second.
    func connectToRelays() {
        relays.connection?.advance()
        if relays.connection?.isOpen == false {
            relays.connection = nil
            reportReadiness()
        }
        guard relays.connection == nil, let broker = configuration.brokers.first(where: \.publish) else { return }
        relays.connection = Connection(
            client: broker.publishClientID, keepAlive: broker.keepAlive, timeline: site.timeline,
            route: { [unowned site, unowned board] in
                site.broker(at: broker.siteAddress ?? broker.address.host, from: board)
            },
            receive: { [unowned self] in receive($0.message) })
        guard let connection = relays.connection else { return }
        let filters = Set(relays.all.values.flatMap(\.output.topics)).sorted()
        connection.send { $0.subscribe(broker.publishClientID, to: filters, wantsRetained: true) }
        reportReadiness()
    }

    private func reportReadiness() {
        for device in relays.all.keys.sorted() { report([.notReadyReason(notReadyReasons[device])], of: device) }
    }

    /// Returns `false` without a connection.
    @discardableResult
    func publish(_ messages: [Message]) -> Bool {
        for message in messages {
            let publication = Publication(message.topic, String(decoding: message.payload, as: UTF8.self))
            trace("sends \(publication.topic) \(publication.payload)")
            relays.connection?.publish(publication)
        }
        return relays.connection != nil
    }

    func switchRelay(_ device: String, isOn: Bool) {
        let ticket = site.timeline.random.next()
        guard let messages = relays.all[device]?.command(isOn ? "on" : "off", argument: nil, ticket: ticket) else {
            return
        }
        relays.sent[device] = (ticket, isOn)
        if let reason = publish(messages) ? relays.all[device]?.remark : "the connection was lost" {
            report([.refused(reason)], of: device)
        }
    }

    private func receive(_ message: Message) {
        for device in relays.all.keys.sorted() {
            let news = relays.all[device]?.receive(message) ?? []
            report(news.flatMap { $0.reports(sent: relays.sent[device], plain: nil) }, of: device)
        }
    }

    private func report(_ reports: [RelayReport], of device: String) {
        for report in reports { schedule { [self] in step(rules: .relay(device, report)) } }
    }
}
