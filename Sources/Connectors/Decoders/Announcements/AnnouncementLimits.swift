import Devices
import Model

/// The limits of all formats in which devices announce their values.
package enum AnnouncementLimits {
    /// Zigbee2MQTT describes all its devices in one message, with some 10 KiB for each.
    package static let payloadBytes = 4 << 20
    /// Each takes about 100 bytes once it is parsed. Real announcements have one for every 15 to 30 bytes.
    static let jsonValues = payloadBytes / 8
    /// The values of one source. Each is kept in memory and saved.
    static let values = 8192
    /// The names, topics and template of one value. A template has up to half of this.
    static let valueBytes = 4096
    /// The sum of ``valueBytes`` for one source.
    static let totalBytes = 8 << 20
    /// The metrics of all Sparkplug births at one broker. Their names are short, so each series may have one.
    static let birthMetrics = Limits.series

    /// Parses an announcement, unless its tree would take too much memory.
    static func document(_ payload: [UInt8]) throws(Rejection) -> JSONValue {
        // Each value but the first follows a comma or an opening bracket.
        guard payload.count <= payloadBytes, payload.count(where: ",[{".utf8.contains) < jsonValues else {
            throw Rejection(
                .tooLarge, "an announcement has at most \(payloadBytes) bytes, and \(jsonValues) JSON values")
        }
        guard let json = JSONValue(payload) else { throw Rejection(.malformed, "the payload is not JSON") }
        return json
    }
}

/// Collects the values of one announcement, and enforces ``AnnouncementLimits``. The reader of each format adds them
/// one by one, because a small announcement can describe more values than fit into memory.
struct AnnouncedValues {
    /// What the values of a source take.
    struct Size: Equatable, Sendable {
        var count = 0
        var bytes = 0
    }

    /// That of the announcement.
    let topic: String
    /// With the other announcements of the source.
    private(set) var size: Size
    private(set) var entities: [Entity] = []
    private(set) var rejections: [Rejection] = []
    /// `true` once a limit has ended the announcement. Further values are ignored, so its reader may stop.
    private(set) var isFull = false

    private static let oversized = Rejection(
        .tooLarge, "the names of a value exceed \(AnnouncementLimits.valueBytes) bytes")

    /// - Parameters:
    ///   - old: The values that this announcement replaces.
    ///   - size: That of the source, with `old`.
    init(topic: String, replacing old: [Entity], in size: Size) {
        self.topic = topic
        self.size = Size(
            count: size.count - old.count, bytes: old.reduce(size.bytes) { $0 - $1.bytes - topic.utf8.count })
    }

    /// Call it before a name or topic is copied into several values. Rejects one that no value could have.
    mutating func admits(shared name: String) -> Bool {
        if name.utf8.count > AnnouncementLimits.valueBytes { reject(Self.oversized) }
        return !isFull && name.utf8.count <= AnnouncementLimits.valueBytes
    }

    mutating func add(_ entity: Entity) {
        guard !isFull else { return }
        guard size.count < AnnouncementLimits.values, size.bytes < AnnouncementLimits.totalBytes else { return end() }
        let bytes = entity.bytes + topic.utf8.count
        guard bytes <= AnnouncementLimits.valueBytes else { return reject(Self.oversized) }
        if let fault = entity.nameFault { return reject(fault) }
        entities.append(entity)
        size.count += 1
        size.bytes += bytes
    }

    mutating func reject(_ rejection: Rejection) {
        guard !isFull else { return }
        if rejections.count < AnnouncementLimits.values { rejections.append(rejection) } else { end() }
    }

    private mutating func end() {
        isFull = true
        let limits = "\(AnnouncementLimits.values) announced values, or \(AnnouncementLimits.totalBytes) bytes"
        rejections.append(Rejection(.tooManySeries, "more than \(limits)"))
    }
}

extension Entity {
    fileprivate var nameFault: Rejection? {
        func isPlain(_ text: String) -> Bool {
            !text.unicodeScalars.contains { $0 == "{" || $0 == "}" || $0.properties.generalCategory == .control }
        }
        guard DeviceID(validating: device) != nil, isPlain(device) else {
            return Rejection(.badName, "\(excerpt(device.utf8)) is not a valid device name")
        }
        guard isPlain(topic), !topic.unicodeScalars.contains("#"), TopicFilter.split(topic).first != "$share",
            (try? TopicFilter(topic)) != nil
        else { return Rejection(.badName, "\(excerpt(topic.utf8)) is not the topic of one device") }
        return nil
    }
}
