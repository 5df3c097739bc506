package import Devices
import Model

/// `line`: InfluxDB's line protocol. `weather,location=north temperature=21` is the metric `weather.north.temperature`:
/// the values of all tags, in the order of their keys, are part of the name. A name that is too long has a hash in
/// place of its last tags.
struct LineProtocolDecoder: Decoder {
    /// The tags to use; `nil` for all.
    let tags: [String]?

    func decode(_ message: Message) -> Decoded {
        Decoded { () throws(Rejection) in
            var decoded = Decoded()
            let lines = try PlainValue.content(of: message).split(separator: 0x0A, omittingEmptySubsequences: false)
            for (index, line) in lines.enumerated() {
                var line = PlainValue.trimmed(line)[...]
                guard !line.isEmpty, line.first != UInt8(ascii: "#") else { continue }
                do throws(Rejection) { try add(&line, &decoded) } catch {
                    decoded.rejections.append(Rejection(error.reason, "line \(index + 1): \(error.detail)"))
                }
                try decoded.checkSize()
            }
            return decoded
        }
    }

    private func add(_ line: inout ArraySlice<UInt8>, _ decoded: inout Decoded) throws(Rejection) {
        let malformed = Rejection(.malformed, "expected MEASUREMENT[,TAG=VALUE…] FIELD=VALUE[,…] [TIME]")
        let measurement = line.read(until: ", ")
        var tags: [(String, String)] = []
        while line.skip(",") {
            let key = line.read(until: ",= ")
            guard line.skip("=") else { throw malformed }
            tags.append((key, line.read(until: ", ", escaping: ",= ")))
        }
        line = line.drop { $0 == 0x20 }
        var fields: [(name: String, text: String, isQuoted: Bool)] = []
        repeat {
            let name = line.read(until: ",= ")
            guard line.skip("="), !name.isEmpty else { throw malformed }
            let isQuoted = line.skip("\"")
            fields.append(
                (name, isQuoted ? line.read(until: "\"", escaping: "\"\\") : line.read(until: ", "), isQuoted))
            guard !isQuoted || line.skip("\"") else { throw malformed }
        } while line.skip(",")
        let time = try time(line.drop { $0 == 0x20 })
        let used = tags.filter { self.tags?.contains($0.0) ?? true }.sorted(by: <)
        let prefix = ([measurement] + used.map(\.1)).joined(separator: ".")
        for field in fields.prefix(Limits.valuesPerMessage + 1) {
            decoded.add { () throws(Rejection) in
                Measurement(
                    metric: shortened(prefix, to: Limits.metricNameBytes - 1 - field.name.utf8.count) + "."
                        + field.name,
                    value: field.isQuoted ? .text(field.text) : try value(field.text, of: field.name), deviceTime: time,
                    timing: time == nil ? .current : .atDeviceTime)
            }
        }
    }

    private func time(_ text: ArraySlice<UInt8>) throws(Rejection) -> UnixTime? {
        if text.isEmpty { return nil }
        if let number = Int64(String(decoding: text, as: UTF8.self)) {
            // A double cannot hold nanoseconds.
            let value = Double(number >= 100_000_000_000_000_000 ? number / 1_000_000 : number)
            if let time = DeviceTime.read(.number(value), zone: .utc) { return time }
        }
        throw Rejection(.wrongType, "\(excerpt(text)) is not a time")
    }

    private func value(_ text: String, of field: String) throws(Rejection) -> Value {
        switch text {
        case "t", "T", "true", "True", "TRUE": return .flag(true)
        case "f", "F", "false", "False", "FALSE": return .flag(false)
        default:
            let isInteger = text.hasSuffix("i") || text.hasSuffix("u")
            let digits = isInteger ? String(text.dropLast()) : text
            switch TextNumber(digits) {
            case .number(let number, nil), .code(let number): return .number(number)
            case .inexact: return .text(digits)
            default: throw Rejection(.notANumber, "\(excerpt(field.utf8)): \(excerpt(text.utf8)) is not a value")
            }
        }
    }
}

extension ArraySlice<UInt8> {
    fileprivate mutating func skip(_ mark: Unicode.Scalar) -> Bool {
        guard first == UInt8(ascii: mark) else { return false }
        removeFirst()
        return true
    }

    /// Removes the text before the first of `ends` that no backslash escapes.
    fileprivate mutating func read(until ends: String, escaping: String? = nil) -> String {
        var text: [UInt8] = []
        while let byte = first, !ends.utf8.contains(byte) {
            removeFirst()
            let isEscape = byte == UInt8(ascii: "\\") && first.map((escaping ?? ends).utf8.contains) == true
            text.append(isEscape ? removeFirst() : byte)
        }
        return String(decoding: text, as: UTF8.self)
    }
}

extension DecoderKind {
    package static let line = DecoderKind(
        "line", keys: [.tags], make: { LineProtocolDecoder(tags: $0.tags) })
}
