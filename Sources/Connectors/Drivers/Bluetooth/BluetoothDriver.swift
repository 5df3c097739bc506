import COptional
import ConnectorKit
import Devices
import Environment
import Model

/// `bluetooth`: listens to beacons through BlueZ. Each is a device, named by its address.
struct BluetoothDriver: LocalDriver {
    let settings: BluetoothSettings

    /// A button repeats one press for this time at most.
    private static let burst = Duration.seconds(2)

    private struct Source: Hashable {
        let address: String
        let origin: Advertisement.Origin
    }

    private final class Inbox {
        var received: [(address: String, advertisement: Advertisement)] = []
    }

    func run(_ port: any LocalPort) async throws {
        // BlueZ may start later than the gateway, or start again.
        try await port.every(.seconds(5)) { try await scan(port) }
    }

    private func scan(_ port: any LocalPort) async throws {
        let inbox = Inbox()
        var error = [UInt8](repeating: 0, count: 256)
        let scan = covey_scan_start(
            settings.adapter,
            { context, path, uuid, manufacturer, bytes, count in
                guard let context, let path else { return }
                // Short service ids are the second half of the first group: 0000fcd2-0000-1000-8000-00805f9b34fb.
                let service = uuid.map { UInt16(String(cString: $0).prefix(8), radix: 16) ?? 0 }
                let advertisement = Advertisement(
                    service.map { .service($0) } ?? .manufacturer(manufacturer),
                    Array(UnsafeBufferPointer(start: bytes, count: count).prefix(255)))
                let address = String(String(cString: path).suffix(17).map { $0 == "_" ? ":" : $0 })
                Unmanaged<Inbox>.fromOpaque(context).takeUnretainedValue().received.append((address, advertisement))
            }, Unmanaged.passUnretained(inbox).toOpaque(), &error, 256)
        guard let scan else {
            let reason = String(decoding: error.prefix { $0 != 0 }.map { max($0, 0x20) }, as: UTF8.self)
            return await port.readFailed(
                "\(settings.adapter): \(reason); is bluez installed, and does `bluetoothctl show` say Powered: yes?")
        }
        defer { withExtendedLifetime(inbox) { covey_scan_stop(scan) } }
        var last: [Source: (advertisement: Advertisement, at: MonotonicInstant)] = [:]
        var known: Set<String> = []
        while covey_scan_step(scan) {
            try Task.checkCancellation()
            port.heartbeat()
            for (address, advertisement) in exchange(&inbox.received, with: []) {
                guard settings.addresses.isEmpty || settings.addresses.contains(address) else { continue }
                let source = Source(address: address, origin: advertisement.origin)
                let now = port.clock.now
                // Beacons repeat each measurement many times.
                if let last = last[source], last.advertisement == advertisement,
                    last.at.duration(to: now) < (advertisement.isUnnumberedEvent ? Self.burst : settings.interval)
                {
                    continue
                }
                guard
                    let decoded = advertisement.decoded
                        ?? unknownFormat(advertisement, isKnown: known.contains(address))
                else { continue }
                if !decoded.measurements.isEmpty, !settings.addresses.isEmpty { known.insert(address) }
                if last.count >= Limits.devices { last = [:] }
                last[source] = (advertisement, now)
                await port.deliver(decoded, raw: advertisement.bytes, from: address)
            }
        }
    }

    /// A configured beacon should not look silent. One that can be read may send other parts too.
    private func unknownFormat(_ advertisement: Advertisement, isKnown: Bool) -> Decoded? {
        guard !settings.addresses.isEmpty, !isKnown else { return nil }
        return Decoded(rejections: [
            Rejection(.malformed, "the advertisement has none of the formats BTHome 2, Ruuvi 3, 5 or 6, ATC and pvvx")
        ])
    }
}
