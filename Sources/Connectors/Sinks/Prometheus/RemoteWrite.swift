package import Model

/// Version 1 of Prometheus' remote write protocol.
package enum RemoteWrite {
    /// Texts are left out. Of the readings of a series with the same time only the last is sent, as Prometheus would
    /// refuse the request.
    package static func encode(_ batch: NativeBatch) -> [UInt8] {
        var samples: [Series: [UnixTime: Double]] = [:]
        for item in batch.items {
            if let number = item.value.asNumber { samples[item.series, default: [:]][item.time] = number }
        }
        var request = ProtobufWriter()
        for (series, samples) in samples.sorted(by: { $0.key < $1.key }) {
            let own = [
                ("__name__", "sensor_" + series.metric.asIdentifier), ("device", series.device.rawValue),
                ("gateway", batch.siteName(of: series) ?? batch.gateway), ("metric", series.metric),
                ("unit", series.unit ?? ""),
            ]
            // The protocol requires this order.
            let labels = (own + batch.tags.sorted.map { ($0.key, $0.value) }).sorted(by: <)
            request.message(1) { series in
                for (name, value) in labels where !value.isEmpty {
                    series.message(1) { label in
                        label.text(1, name)
                        label.text(2, value)
                    }
                }
                for (time, value) in samples.sorted(by: { $0.key < $1.key }) {
                    series.message(2) { sample in
                        sample.double(1, value)
                        sample.varint(2, UInt64(bitPattern: time.rawValue))
                    }
                }
            }
        }
        return snappy(request.bytes)
    }

    /// Snappy's block format, with short literals and two-byte offsets only.
    private static func snappy(_ input: [UInt8]) -> [UInt8] {
        var output: [UInt8] = []
        output.append(varint: UInt64(input.count))
        var seen = [Int](repeating: 0, count: 1 << 12)
        var written = 0
        var position = 0
        func writeLiterals(upTo end: Int) {
            for start in stride(from: written, to: end, by: 60) {
                let literal = input[start..<min(start + 60, end)]
                output.append(UInt8((literal.count - 1) << 2))
                output += literal
            }
        }
        while position + 4 <= input.count {
            let hash = (input[position..<position + 4].reduce(UInt32(0)) { $0 << 8 | UInt32($1) } &* 0x1E35_A7BD) >> 20
            let match = exchange(&seen[Int(hash)], with: position)
            var length = 0
            while length < 64, position + length < input.count, input[match + length] == input[position + length] {
                length += 1
            }
            guard length >= 4, let distance = UInt16(exactly: position - match), distance > 0 else {
                position += 1
                continue
            }
            writeLiterals(upTo: position)
            output.append(UInt8((length - 1) << 2 | 2))
            output.append(fixed: distance)
            position += length
            written = position
        }
        writeLiterals(upTo: input.count)
        return output
    }
}

extension String {
    /// In lower case, with `_` for everything but ASCII letters and digits.
    package var asIdentifier: String {
        String(lowercased().map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" })
    }
}
