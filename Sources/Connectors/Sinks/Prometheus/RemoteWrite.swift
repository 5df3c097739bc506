package import Model

/// Version 1 of Prometheus' remote write protocol.
package enum RemoteWrite {
    private struct Key: Hashable {
        let series: Series
        let source: String
    }

    /// Texts are left out. Of the readings of a series with the same time only the last is sent, as Prometheus would
    /// refuse the request.
    package static func encode(_ batch: NativeBatch) -> [UInt8] {
        var samples: [Key: [UnixTime: Double]] = [:]
        for item in batch.items {
            guard let number = item.value.asNumber else { continue }
            let key = Key(series: item.series, source: batch.sourceName(of: item))
            samples[key, default: [:]][item.revisionTime] = number
        }
        var request = ProtobufWriter()
        for (key, samples) in samples.sorted(by: { ($0.key.series, $0.key.source) < ($1.key.series, $1.key.source) }) {
            let series = key.series
            let own = [
                ("__name__", "sensor_" + series.metric.asIdentifier), ("device", series.device.rawValue),
                ("gateway", key.source), ("metric", series.metric),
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
