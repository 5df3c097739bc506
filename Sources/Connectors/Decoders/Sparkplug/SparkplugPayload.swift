package import Devices
package import Model

/// The parts of a Sparkplug B payload that concern readings.
package struct SparkplugPayload: Sendable {
    package struct Metric: Sendable {
        package var name: String?
        package var alias: UInt64?
        package var time: UnixTime?
        /// The number of its data type, which usually only a birth has.
        package var type: UInt64?
        package var unit: String?
        package var isHistorical = false
        package var quality = Quality.good
        /// `true` if a good quality is encoded too, for a host that keeps the last one.
        package var statesQuality = false
        package var content = Content.null

        package init(name: String? = nil, time: UnixTime? = nil, type: UInt64? = nil, content: Content = .null) {
            self.name = name
            self.time = time
            self.type = type
            self.content = content
        }
    }

    package enum Content: Hashable, Sendable {
        case null
        /// The bits of an integer, whose sign depends on the type.
        case integer(UInt64)
        case value(Value)
        /// Bytes, arrays and data sets.
        case unsupported
    }

    package static let rebirth = "Node Control/Rebirth"
    /// Pairs the birth of a node with its death.
    package static let session = "bdSeq"

    package var time: UnixTime?
    package var sequence: UInt64?
    /// The members of templates are metrics `INSTANCE/MEMBER`.
    package var metrics: [Metric]

    package init(time: UnixTime?, sequence: UInt64? = nil, metrics: [Metric]) {
        self.time = time
        self.sequence = sequence
        self.metrics = metrics
    }

    package subscript(name: String) -> Content? { metrics.first { $0.name == name }?.content }

    /// The data types Double, Boolean and String.
    package static func type(of value: Value) -> UInt64 {
        switch value {
        case .number: 10
        case .flag: 11
        case .text: 12
        }
    }

    // MARK: Decoding

    package init(_ bytes: [UInt8]) throws(Rejection) {
        metrics = []
        guard let body = try read(bytes) else { return }
        metrics = []
        guard try read(inflated(body)) == nil else { throw Rejection(.tooDeep, "the payload is compressed twice") }
    }

    /// Returns the body of a compressed payload, which is the whole real one.
    private mutating func read(_ bytes: [UInt8]) throws(Rejection) -> [UInt8]? {
        var isCompressed = false
        var body = [UInt8]()
        var reader = ByteReader(bytes, bytes.indices)
        do throws(FormatError) {
            while let field = try reader.protobufField() {
                switch field {
                case (1, .varint(let value)): time = UnixTime(Int64(clamping: value))
                case (2, .bytes(let metric)): try add(metric, in: nil, depth: 0)
                case (3, .varint(let value)): sequence = value
                case (4, .bytes(let uuid)): isCompressed = uuid.remainingText == "SPBV1.0_COMPRESSED"
                case (5, .bytes(let part)): body = Array(bytes[part.position..<part.end])
                default: break
                }
            }
        } catch {
            throw Rejection(.malformed, "byte \(reader.position): not a Sparkplug B payload")
        }
        return isCompressed ? body : nil
    }

    private mutating func add(_ bytes: ByteReader, in parent: Metric?, depth: Int) throws(FormatError) {
        guard depth < Limits.jsonDepth, metrics.count < Limits.series else { throw .invalid("size") }
        var reader = bytes
        var metric = Metric(time: parent?.time)
        var isNull = false
        var template: ByteReader?
        metric.isHistorical = parent?.isHistorical ?? false
        metric.quality = parent?.quality ?? .good
        while let field = try reader.protobufField() {
            switch field {
            case (1, .bytes(let name)) where !name.isAtEnd:
                let name = parent == nil ? name.remainingText : parent?.name.map { $0 + "/" + name.remainingText }
                // One byte too many is enough for the rejection.
                metric.name = name.map { String(decoding: $0.utf8.prefix(Limits.metricNameBytes + 1), as: UTF8.self) }
            case (2, .varint(let alias)): metric.alias = alias
            case (3, .varint(let time)): metric.time = UnixTime(Int64(clamping: time))
            case (4, .varint(let type)) where type != 0: metric.type = type
            case (5, .varint(let flag)): metric.isHistorical = flag != 0
            case (7, .varint(let flag)): isNull = flag != 0
            case (9, .bytes(let properties)): try Self.read(properties, into: &metric)
            case (10...11, .varint(let bits)): metric.content = .integer(bits)
            case (12, .fixed32(let bits)): metric.content = .value(.number(Double(decimal: Float(bitPattern: bits))))
            case (13, .fixed64(let bits)): metric.content = .value(.number(Double(bitPattern: bits)))
            case (14, .varint(let flag)): metric.content = .value(.flag(flag != 0))
            case (15, .bytes(let text)): metric.content = .value(.text(text.remainingText))
            case (18, .bytes(let members)): template = members
            case (16...19, _): metric.content = .unsupported
            default: break
            }
        }
        if isNull { metric.content = .null }
        guard var template else { return metrics.append(metric) }
        let first = metrics.count
        while let field = try template.protobufField() {
            if case (2, .bytes(let member)) = field { try add(member, in: metric, depth: depth + 1) }
            // A definition has no values.
            if case (5, .varint(1)) = field { return metrics.removeSubrange(first...) }
        }
    }

    private static func read(_ properties: ByteReader, into metric: inout Metric) throws(FormatError) {
        var reader = properties
        var keys = [String]()
        var values = [ByteReader]()
        while let field = try reader.protobufField() {
            if case (1, .bytes(let key)) = field { keys.append(key.remainingText) }
            if case (2, .bytes(let value)) = field { values.append(value) }
        }
        for (key, var value) in zip(keys, values) {
            while let field = try value.protobufField() {
                switch (key, field) {
                case ("engUnit", (8, .bytes(let text))) where text.end - text.position <= Limits.unitBytes:
                    metric.unit = Units.announced(text.remainingText)
                // Sparkplug has 0, 192 and 500. Ignition's good codes, such as 200 for a provisional value, follow 192.
                case ("Quality", (3...4, .varint(let code))):
                    metric.quality = (192...255).contains(code) ? .good : code == 500 ? .stale : .bad
                default: break
                }
            }
        }
    }

    // MARK: Encoding

    package var encoded: [UInt8] {
        var writer = ProtobufWriter()
        if let time { writer.varint(1, UInt64(clamping: time.rawValue)) }
        for metric in metrics { writer.message(2) { Self.write(metric, to: &$0) } }
        if let sequence { writer.varint(3, sequence) }
        return writer.bytes
    }

    private static func write(_ metric: Metric, to writer: inout ProtobufWriter) {
        if let name = metric.name { writer.text(1, name) }
        if let alias = metric.alias { writer.varint(2, alias) }
        if let time = metric.time { writer.varint(3, UInt64(clamping: time.rawValue)) }
        if let type = metric.type { writer.varint(4, type) }
        if metric.isHistorical { writer.varint(5, 1) }
        // The codes are Int32.
        let quality: UInt64? =
            metric.quality == .bad ? 0 : metric.quality == .stale ? 500 : metric.statesQuality ? 192 : nil
        if metric.unit != nil || quality != nil {
            writer.message(9) { properties in
                if metric.unit != nil { properties.text(1, "engUnit") }
                if quality != nil { properties.text(1, "Quality") }
                if let unit = metric.unit {
                    properties.message(2) { value in
                        value.varint(1, type(of: .text(unit)))
                        value.text(8, unit)
                    }
                }
                guard let quality else { return }
                properties.message(2) { value in
                    value.varint(1, 3)
                    value.varint(3, quality)
                }
            }
        }
        switch metric.content {
        case .null, .unsupported: writer.varint(7, 1)
        case .integer(let bits): writer.varint(11, bits)
        case .value(.number(let number)): writer.double(13, number)
        case .value(.flag(let flag)): writer.varint(14, flag ? 1 : 0)
        case .value(.text(let text)): writer.text(15, text)
        }
    }
}
