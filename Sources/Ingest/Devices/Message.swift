package import Catalogue
package import Model

/// One message of a feed, not yet decoded.
package struct Message: Sendable {
    /// The full topic, UTF-8.
    package let topic: String
    /// At most ``Limits/payloadBytes``. The link truncates and rejects longer ones.
    package let payload: [UInt8]
    /// `true` for a message that the broker had stored and sent on subscription: an old state, not a new reading.
    package let isRetained: Bool

    package init(topic: String, payload: [UInt8], isRetained: Bool = false) {
        self.topic = topic
        self.payload = payload
        self.isRetained = isRetained
    }

    /// MQTT does not mark a will. These are the payloads of Tasmota, ESPHome, zigbee2mqtt and Shelly.
    package var hasWillPayload: Bool {
        Self.willPayloads.contains(payload) || payload == Self.shellyWill && topic.hasSuffix("/online")
    }

    /// `true` if a device says that it is online, and `false` for its will; `nil` for any other message.
    package var presence: Bool? {
        guard isOnPresenceTopic else { return nil }
        return hasWillPayload ? false : hasBirthPayload ? true : nil
    }

    package var hasBirthPayload: Bool {
        Self.birthPayloads.contains(payload) || payload == Self.shellyBirth && topic.hasSuffix("/online")
    }

    var isOnPresenceTopic: Bool {
        payload.count < 24 && Self.presenceLevels.contains { topic.utf8.reversed().starts(with: $0.utf8.reversed()) }
    }

    /// The last levels of the topics that have wills.
    private static let presenceLevels: [String] = ["/LWT", "/online", "/availability", "/status"]
    private static let birthPayloads: [[UInt8]] = ["online", "Online", #"{"state":"online"}"#, #"{"state": "online"}"#]
        .map { Array($0.utf8) }
    private static let shellyBirth: [UInt8] = Array("true".utf8)
    private static let willPayloads = ["offline", "Offline", #"{"state":"offline"}"#, #"{"state": "offline"}"#].map {
        Array($0.utf8)
    }
    private static let shellyWill = Array("false".utf8)
}

/// One decoded value, without a timestamp of the gateway.
package struct Measurement: Hashable, Sendable {
    /// When a value was measured.
    package enum Timing: Hashable, Sendable {
        /// Just before its message was sent.
        case current
        /// At the device's time, which may be long before the message.
        case atDeviceTime
        /// At the device's time, and never now: it is a record of a log.
        case history
        /// So many milliseconds before its message was sent.
        case earlier(Int64)
    }

    /// Sensors with failures of their own.
    package enum Sensor: Hashable, Sendable {
        case ds18b20
        case oneWireThermocouple
    }

    /// What is known about the type of a value's series, whatever its earlier values.
    package enum TypeHint: Hashable, Sendable {
        /// The configuration has declared the type of this value.
        case declared
        /// The configuration expects numbers or booleans.
        case quantity
        /// It is one of several words, such as `off` among the modes of a heater.
        case choice
    }

    package var metric: String
    package var unit: String?
    package var value: Value
    /// `nil` unless the driver knows it.
    package var sensor: Sensor?
    package var typeHint: TypeHint?
    package var timing = Timing.current
    /// The device's own time for this value, if the message has one.
    package var deviceTime: UnixTime?
    /// `stale` or `bad` if the sender says so.
    package var quality = Quality.good
    /// The text from which the type was guessed. A series of texts keeps it.
    package var spelling: String?

    package init(
        metric: String, unit: String? = nil, value: Value, deviceTime: UnixTime? = nil, timing: Timing = .current,
        spelling: String? = nil, typeHint: TypeHint? = nil
    ) {
        self.typeHint = typeHint
        self.spelling = spelling
        self.timing = timing
        self.metric = metric
        self.unit = unit
        self.value = value
        self.deviceTime = deviceTime
    }
}

/// A value that has got the unit beside it by ``PayloadUnits/forNewSeries``.
package struct GuessedUnit: Hashable, Sendable {
    let metric: String
    /// The member with the unit, if it would otherwise have been a reading.
    let member: Measurement?
}

/// The reason why a message, or one member of it, gave no reading. Each reason has a counter of its own.
package struct Rejection: Error, Hashable, Sendable {
    package enum Reason: String, Hashable, Sendable, CaseIterable {
        case empty
        case tooLarge = "too-large"
        case invalidUTF8 = "invalid-utf8"
        case malformed
        case tooDeep = "too-deep"
        case notANumber = "not-a-number"
        case wrongType = "wrong-type"
        case missingPath = "missing-path"
        case tooManyReadings = "too-many-readings"
        case tooManyDevices = "too-many-devices"
        case badName = "bad-name"
        /// The topic is not in the configuration, or the message format uses it for something other than readings.
        case unknownTopic = "unknown-topic"
        case tooManySeries = "too-many-series"
        case retained
        /// Beyond `min` or `max` of a value rule.
        case outOfRange = "out-of-range"
        /// A Sparkplug value whose birth message this gateway has not seen.
        case noBirth = "no-birth"
        /// A driver got no value from its file, program or bus.
        case readFailed = "read-failed"
        /// Gateways have crashed while they read the same message.
        case setAside = "set-aside"
    }

    package let reason: Reason
    /// The place and the fault, at most one line: `$.meta.rssi: "high" is not a number`.
    package let detail: String
    /// The metric whose sensor has reported its own failure.
    package let failedMetric: String?

    package init(_ reason: Reason, _ detail: String, failedMetric: String? = nil) {
        self.failedMetric = failedMetric
        self.reason = reason
        // `NAME: "VALUE" is …`
        self.detail = detail.contains(": \"") ? Credentials.masked(Array(detail.utf8)) : detail
    }
}

/// The result of decoding one message. One bad member does not affect the others, so a message can have both
/// measurements and rejections.
package struct Decoded: Hashable, Sendable {
    package var measurements: [Measurement]
    package var rejections: [Rejection]
    /// Configured paths that the message lacks. This is no fault: many devices send some values only now and then.
    package var missing: [PathSetting]
    /// The metrics of which the sender says that they have no value now.
    package var absent: [String] = []
    /// The stored names of the metrics whose values the `rules` have rejected.
    var refused: [String] = []
    /// `true` if the sender has announced that it sleeps between its readings.
    package var isOfSleeper = false
    /// See ``SeriesTraits/isBehindBridge``.
    package var isBehindBridge: Bool = false
    /// `true` for the answer to a question. Its values are stored only if they have changed.
    package var isAnswer: Bool = false
    /// `true` if the device is gone under this name.
    package var isWithdrawal: Bool = false
    /// The values that senders of this format send only when they change.
    package var sentOnChange: SentOnChange?
    /// The pattern of the objects that this message lists completely. One that it lacks is gone.
    package var listedObjects: Glob?
    /// What this format, template or announcement says about its metrics.
    package var traits: TraitTable?
    /// What announcements or the format say about this message's metrics. It yields to ``traits``.
    package var descriptions: [String: SeriesTraits] = [:]
    /// `true` if the values were measured at the device's time, even when the message arrives much later.
    package var isTimeOfValues = false
    /// `true` if the device's time has no zone, and is only assumed to be in the configured one.
    package var isTimeLocal = false
    /// What was left out without being a fault.
    package var dropped = Tally<DropReason>()
    /// Tells senders apart that the configuration takes for one device. A series with two origins is reported.
    package var origin: String?
    /// See ``SenderWatch``.
    package var senderFields: [SenderField] = []
    /// The values under the names of a batch, for a list that may be none. They count if the device has sent batches,
    /// or if ``isLikelyBatch`` is set and they are no forecast.
    package var asBatch: [Measurement] = []
    package var isLikelyBatch = false
    /// The metrics that are current loops, each with its fault if it has one.
    var loops: [String: Rejection?] = [:]
    package var guessedUnits: [GuessedUnit] = []
    /// See ``ListPlaces``.
    var elements: [ListElement] = []
    var numberedPaths: [NumberedPath] = []
    /// `true` if values may be those of one endpoint of a Zigbee device. See ``EndpointNames``.
    package var hasEndpoints = false
    /// See ``ProbeNames``.
    package var probes: ProbeMessage?
    /// `true` if the message would list the device's probes in most cases.
    package var mayLackProbes = false
    /// The lines from which the values were read. See ``RowReader``.
    package var table: ColumnTable?

    package init(measurements: [Measurement] = [], rejections: [Rejection] = [], missing: [PathSetting] = []) {
        self.measurements = measurements
        self.rejections = rejections
        self.missing = missing
    }

    /// The result of `body`, or its error as the only rejection. So is a message with too many values.
    package init(catching body: () throws(Rejection) -> Decoded) {
        do throws(Rejection) {
            let decoded = try body()
            try decoded.checkSize()
            self = decoded
        } catch {
            self.init(rejections: [error])
        }
    }

    /// Adds one member of a message: its value, its rejection, or nothing if it has no value.
    package mutating func add(_ member: () throws(Rejection) -> Measurement?) {
        do throws(Rejection) {
            guard let measurement = try member() else { return }
            if let defect = SeriesTable.defect(metric: measurement.metric, unit: measurement.unit)
                ?? measurement.value.defect(metric: measurement.metric)
            {
                throw defect
            }
            measurements.append(measurement)
        } catch {
            rejections.append(error)
        }
    }

    /// Records that the sender has no value for the metric.
    package mutating func addAbsent(_ metric: String) {
        if absent.count < Limits.valuesPerMessage, metric.utf8.count <= Limits.metricNameBytes { absent.append(metric) }
    }

    package func checkSize() throws(Rejection) {
        guard measurements.count + rejections.count > Limits.valuesPerMessage else { return }
        throw Rejection(.tooManyReadings, "more than \(Limits.valuesPerMessage) values in one message")
    }
}

/// Turns one message into measurements. Decoders are pure and accept any bytes: bad input gives rejections, never a
/// trap or unbounded work.
package protocol Decoder: Sendable {
    func decode(_ message: Message) -> Decoded
}

extension Value {
    /// The reason why this value cannot be stored, if any.
    func defect(metric: String) -> Rejection? {
        switch self {
        case .number(let number) where !number.isFinite:
            Rejection(.notANumber, "\(excerpt(metric.utf8)): \(number) is not finite")
        case .text(let text) where text.utf8.count > Limits.textValueBytes:
            Rejection(
                .tooLarge,
                "\(excerpt(metric.utf8)): text of \(text.utf8.count) bytes; the limit is \(Limits.textValueBytes)")
        default: nil
        }
    }
}

extension Decoded: Decoder {
    /// For input that a driver has decoded itself.
    package func decode(_ message: Message) -> Decoded { self }
}
