package import Model

/// What the gateway that reads a device has learned about its series, from decoders, templates, announcements and its
/// own rules. Gateways exchange this, so that each knows the series of all, also those of a gateway that is gone.
///
/// Invariant: of two entries for one device, the later one holds.
package struct Declarations: Hashable, Sendable {
    package struct Key: Hashable, Comparable, Sendable {
        let device: DeviceID
        /// The gateway whose hardware it is; `nil` for a device that any gateway may read.
        let board: String?

        package init(_ device: DeviceID, board: String?) {
            self.device = device
            self.board = board
        }

        package static func < (left: Key, right: Key) -> Bool {
            (left.device, left.board ?? "") < (right.device, right.board ?? "")
        }
    }

    private struct Entry: Hashable, Sendable {
        var time: UnixTime
        var metrics: [String: SeriesTraits]
    }

    /// Of devices, and of gateways. Years of replaced devices fit beside the present ones.
    private static let limit = 4 * Limits.devices

    /// All entries are saved as one value, which may have 1 MiB.
    private static let byteLimit: Int = 768 << 10

    private var entries: [Key: Entry] = [:]
    /// The names of all gateways that were ever members.
    package private(set) var gateways: [NodeID: String] = [:]

    package init() {}

    package var count: Int { entries.count }

    package subscript(key: Key, metric: String) -> SeriesTraits? { entries[key]?.metrics[metric] }

    /// Replaces the traits of these metrics, and keeps those of the device's other metrics.
    package mutating func declare(_ metrics: [String: SeriesTraits], of key: Key, at time: UnixTime) {
        let old = entries[key]
        let new = (old?.metrics ?? [:]).merging(metrics) { $1 }.filter { !$0.value.isEmpty }
        guard new != old?.metrics ?? [:], old != nil || entries.count < Self.limit else { return }
        // This clock may be behind that of the last writer.
        entries[key] = Entry(time: max(time, UnixTime((old?.time.rawValue ?? 0) + 1)), metrics: new)
    }

    /// Makes room once the table nears its limits. The oldest entries of devices that are out of use give way.
    package mutating func trim(keeping isInUse: (DeviceID) -> Bool) {
        var isTooLarge: Bool { entries.count > Self.limit * 3 / 4 || encoded.count > Self.byteLimit }
        guard entries.count > Limits.devices, isTooLarge else { return }
        var unused = entries.filter { !isInUse($0.key.device) }
            .sorted { ($0.value.time, $0.key) < ($1.value.time, $1.key) }[...]
        while isTooLarge, !unused.isEmpty {
            for (key, _) in unused.prefix(512) { entries[key] = nil }
            unused = unused.dropFirst(512)
        }
    }

    package mutating func name(_ node: NodeID, _ name: String) {
        if !name.isEmpty, gateways[node] != nil || gateways.count < Self.limit { gateways[node] = name }
    }

    package mutating func merge(_ other: Declarations) {
        for (key, entry) in other.entries.sorted(by: { $0.key < $1.key })
        where entries[key].map({ $0.time < entry.time }) ?? (entries.count < Self.limit) {
            entries[key] = entry
        }
        for (node, name) in other.gateways.sorted(by: { $0.key < $1.key }) where gateways[node] == nil {
            self.name(node, name)
        }
    }

    // MARK: Encoding

    /// The byte 1, a list of gateways, a list of distinct traits as lists of words, and a list of devices. Equal
    /// contents give equal bytes.
    package var encoded: [UInt8] {
        var bytes: [UInt8] = [1]
        bytes.append(list: gateways.sorted { $0.key < $1.key }) { bytes, gateway in
            bytes.append(node: gateway.key)
            bytes.append(text: gateway.value)
        }
        let distinct = Set(entries.values.flatMap(\.metrics.values)).sorted {
            $0.words.lexicographicallyPrecedes($1.words)
        }
        let places = Dictionary(uniqueKeysWithValues: zip(distinct, distinct.indices))
        bytes.append(list: distinct) { $0.append(list: $1.words) { $0.append(text: $1) } }
        let devices = entries.sorted { $0.key < $1.key }
        bytes.append(list: devices) { bytes, device in
            bytes.append(text: device.key.device.rawValue)
            bytes.append(optional: device.key.board) { $0.append(text: $1) }
            bytes.append(signed: device.value.time.rawValue)
            bytes.append(list: device.value.metrics.sorted { $0.key < $1.key }) { bytes, metric in
                bytes.append(text: metric.key)
                bytes.append(varint: UInt64(places[metric.value] ?? 0))
            }
        }
        return bytes
    }

    package init(encoded: [UInt8]) throws {
        var reader = ByteReader(encoded)
        guard try reader.byte() == 1 else { throw FormatError.invalid("format") }
        _ = try reader.list(limit: Self.limit, "gateways") { reader in
            let node = try reader.node()
            gateways[node] = try reader.text(limit: 256, "name")
        }
        let distinct = try reader.list(limit: encoded.count, "traits") { reader in
            SeriesTraits(words: try reader.list(limit: 64, "words") { try $0.text(limit: 1024, "word") })
        }
        _ = try reader.list(limit: Self.limit, "devices") { reader in
            let device = DeviceID(try reader.text(limit: Limits.deviceNameBytes, "device"))
            let key = Key(device, board: try reader.optional { try $0.text(limit: 256, "board") })
            let time = try reader.signed()
            let metrics = try reader.list(limit: encoded.count, "metrics") { reader in
                let metric = try reader.text(limit: Limits.metricNameBytes, "metric")
                let place = try reader.count(limit: distinct.count, "traits")
                guard place < distinct.count, time.magnitude < 1 << 53 else { throw FormatError.invalid("traits") }
                return (metric, distinct[place])
            }
            entries[key] = Entry(time: UnixTime(min(time, 1 << 53)), metrics: Dictionary(metrics) { $1 })
        }
    }
}
