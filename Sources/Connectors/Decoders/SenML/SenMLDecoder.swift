package import Devices
import Model

/// `senml`: a pack of RFC 8428 in JSON or CBOR. The metric is the base name followed by the name.
struct SenMLDecoder: Decoder {
    /// The integer labels of CBOR, from -6 on.
    private static let labels = ["bs", "bv", "bu", "bt", "bn", "bver", "n", "u", "v", "vs", "vb", "s", "t", "ut", "vd"]
    private static let numeric: Set<String> = ["bs", "bv", "bt", "bver", "v", "s", "t"]
    /// Smaller times are relative to now.
    private static let firstAbsoluteTime = Double(1 << 28)

    func decode(_ message: Message) -> Decoded {
        Decoded { () throws(Rejection) in
            let isCBOR = message.payload.first.map { (0x80...0xDB).contains($0) } ?? false
            let pack = try isCBOR ? JSONValue(cbor: message.payload) : JSONValue(payload: message.payload)
            guard case .array(let records) = pack else { throw Rejection(.malformed, "a SenML pack is an array") }
            var decoded = Decoded()
            var fields: [String: JSONValue] = [:]
            for (index, record) in records.enumerated() {
                // Base fields hold until a record replaces them.
                for label in Self.labels[6...] { fields[label] = nil }
                for member in record.members {
                    guard !member.name.hasSuffix("_") else {
                        throw Rejection(.malformed, "$.\(index): unknown mandatory field \(excerpt(member.name.utf8))")
                    }
                    let label = Int(member.name).flatMap(Self.label)
                    fields[label ?? member.name] = member.value == .null ? nil : member.value
                }
                // A record may have only base fields, and a value of null.
                let names = Set(record.members.map { Int($0.name).flatMap(Self.label) ?? $0.name })
                if names.contains("n"), names.isDisjoint(with: ["v", "vs", "vb", "vd", "s"]) {
                    decoded.rejections.append(
                        Rejection(.missingPath, "$.\(index): the record has none of v, vs, vb, vd and s"))
                }
                add(fields, index, &decoded)
                try decoded.checkSize()
            }
            return decoded
        }
    }

    private static func label(_ number: Int) -> String? { (-6...8).contains(number) ? labels[number + 6] : nil }

    private func add(_ fields: [String: JSONValue], _ index: Int, _ decoded: inout Decoded) {
        if let label = Self.numeric.filter({ fields[$0] != nil && fields[$0]?.double == nil }).min() {
            return decoded.rejections.append(Rejection(.wrongType, "$.\(index).\(label): not a number"))
        }
        func sum(_ label: String) -> Value? {
            fields[label]?.double.map { .number($0.scaled(by: 1, offset: fields["b" + label]?.double ?? 0)) }
        }
        let name = (fields["bn"]?.string ?? "") + (fields["n"]?.string ?? "")
        let seconds = (fields["bt"]?.double ?? 0) + (fields["t"]?.double ?? 0)
        guard let milliseconds = Int64(exactly: (seconds * 1000).rounded()), seconds.magnitude < 1e11 else {
            return decoded.rejections.append(Rejection(.wrongType, "$.\(index).t: not a time"))
        }
        let time = seconds < Self.firstAbsoluteTime ? nil : UnixTime(milliseconds)
        let timing: Measurement.Timing = time != nil ? .atDeviceTime : seconds == 0 ? .current : .earlier(-milliseconds)
        // `C` and `F` are coulomb and farad in RFC 8428.
        let unit = (fields["u"] ?? fields["bu"])?.string.flatMap { ["C", "F"].contains($0) ? $0 : Units.announced($0) }
        let other = (fields["vb"] ?? fields["vs"] ?? fields["vd"])?.scalar

        for (metric, unit, value) in [(name, unit, sum("v")), (name, nil, other), (name + ".sum", nil, sum("s"))] {
            guard let value else { continue }
            decoded.add { Measurement(metric: metric, unit: unit, value: value, deviceTime: time, timing: timing) }
        }
    }
}

extension DecoderKind {
    package static let senml = DecoderKind(
        "senml", make: { _ in SenMLDecoder() })
}
