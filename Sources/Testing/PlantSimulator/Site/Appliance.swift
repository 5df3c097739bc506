import Firmware
import Model

/// A device with its power and its Wi-Fi.
final class Appliance {
    /// The time from its boot until it has joined the network.
    private static let joinTime: Duration = .seconds(3)

    let name: String
    var hasWiFi: Bool = true
    /// The number of its next messages that get lost.
    var losses: Int = 0
    /// The changes of its relay.
    private(set) var switchings: [(at: Duration, isOn: Bool)] = []
    private(set) var hasPower: Bool = false
    private var firmware: any Firmware
    private var connection: (any DeviceConnection)?
    private var nextAttempt: Duration = .zero
    private unowned let stage: any Stage

    init(_ name: String, _ firmware: any Firmware, on stage: any Stage) {
        self.name = name
        self.firmware = firmware
        self.stage = stage
    }

    private var timeline: Timeline { stage.timeline }

    func setPower(_ isOn: Bool) {
        guard exchange(&hasPower, with: isOn) != isOn else { return }
        connection.take()?.abandon()
        if isOn { firmware.boot(now: timeline.wall) }
        nextAttempt = timeline.now + Self.joinTime
        publish([])
    }

    /// - Parameter device: Its own name, or that of a sensor behind it.
    func setPower(_ isOn: Bool, of device: String) {
        if device == name { setPower(isOn) } else { apply(.battery(isIn: isOn), to: device) }
    }

    /// Ends its program in order.
    func stop() {
        publish(firmware.farewell)
        connection?.close()
        setPower(false)
    }

    func apply(_ handling: Handling, to device: String) {
        let will = firmware.client.will
        publish(firmware.apply(handling, to: device, now: timeline.wall))
        guard hasPower, firmware.client.will != will else { return }
        // It restarts under its new name.
        stop()
        setPower(true)
    }

    private func advance() {
        guard hasPower else { return }
        connection?.advance()
        if connection?.isOpen == false {
            connection = nil
            nextAttempt = timeline.now + firmware.client.retryPause
        }
        publish(firmware.advance(to: timeline.wall))
        if firmware.isAsleep {
            connection.take()?.close()
            nextAttempt = timeline.now + Self.joinTime
        } else if connection == nil, nextAttempt <= timeline.now {
            connect()
        }
    }

    private func connect() {
        let client = firmware.client
        nextAttempt = timeline.now + client.retryPause
        connection = stage.connect(
            name, client, isInReach: { [weak self] in self?.hasWiFi == true && self?.stage.hasWiFi == true },
            receive: { [unowned self] in publish(firmware.receive($0, now: timeline.wall)) })
        guard let connection else { return }
        if let filter = client.subscription { connection.subscribe(to: filter) }
        publish(firmware.connected(now: timeline.wall))
    }

    private func publish(_ publications: [Publication]) {
        let isOn = hasPower && firmware.isOn == true
        if isOn != switchings.last?.isOn ?? false {
            switchings.append((timeline.now, isOn))
            stage.trace("\(name) is \(isOn ? "on" : "off")")
        }
        guard let connection, !publications.isEmpty else { return }
        guard losses == 0 else { return losses -= 1 }
        for publication in publications {
            stage.trace("\(name) sends \(publication.topic) \(publication.payload)")
            connection.publish(publication)
        }
    }
}

extension Appliance {
    /// Makes the devices of a case. They get their power at the time zero, and a bridge at once.
    static func install(_ equipment: [Equipment], on stage: any Stage) -> [Appliance] {
        let timeline = stage.timeline
        var all: [Appliance] = equipment.compactMap { device in
            switch device.product {
            case .tasmota: Appliance(device.name, Tasmota(device), on: stage)
            case .shelly: Appliance(device.name, Shelly(device), on: stage)
            case .esphome: Appliance(device.name, ESPHome(device), on: stage)
            case .zigbee: nil
            }
        }
        for appliance in all { timeline.schedule(after: .zero - timeline.now) { appliance.setPower(true) } }
        let radios = equipment.filter { $0.product == .zigbee }
        if !radios.isEmpty {
            let bridge = Zigbee2MQTT(radios, firstReport: timeline.wall(at: .seconds(8)))
            all.append(Appliance(Zigbee2MQTT.name, bridge, on: stage))
            all.last?.setPower(true)
        }
        timeline.repeatEachSecond { [all] in for appliance in all { appliance.advance() } }
        return all
    }
}
