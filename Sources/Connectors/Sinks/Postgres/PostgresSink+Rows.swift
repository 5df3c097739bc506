package import Model

// The rows of a batch in the text format of `COPY`.
extension PostgresSink {
    /// The further columns that the batch needs, with their value: `site`, and the other tags as JSON in `tags`.
    static func tagColumns(of batch: NativeBatch) -> [(name: String, text: String)] {
        var others = batch.tags
        others.site = nil
        var json = JSONWriter()
        others.writeObject(to: &json)
        return (batch.tags.site.map { [("site", $0)] } ?? [])
            + (others.isEmpty ? [] : [("tags", String(decoding: json.bytes, as: UTF8.self))])
    }

    /// The revision of a window follows the id in the column `log`. The gateway's user may be allowed neither to add a
    /// column nor to change a row.
    private static func logSuffix(of item: NativeBatch.Item) -> String { item.revision > 0 ? "/\(item.revision)" : "" }

    /// One row for each reading.
    package static func rows(of batch: NativeBatch) -> [UInt8] {
        var rows = [UInt8]()
        var origin = [UInt8]()
        rows.reserveCapacity(batch.count * 160)
        for text in [batch.node.description, batch.log.description] { origin.append(column: text) }
        var tags = [UInt8]()
        for (_, text) in tagColumns(of: batch) { tags.append(column: text) }
        var time: (value: UnixTime?, text: String) = (nil, "")
        for item in batch.items {
            if time.value != item.time { time = (item.time, item.time.iso8601) }
            rows += time.text.utf8
            rows.append(column: batch.sourceName(of: item))
            rows += origin
            rows += logSuffix(of: item).utf8
            rows.append(column: item.offset.description)
            rows.append(column: item.series.device.rawValue)
            rows.append(column: item.series.metric)
            rows.append(column: item.series.unit)
            rows.append(column: item.quality.jsonName)
            if let number = item.value.asNumber {
                rows.append(0x09)
                rows += Value.number(number).plainText
                rows.append(column: nil)
            } else if case .text(let text) = item.value {
                rows.append(column: nil)
                rows.append(column: text)
            }
            rows += tags
            rows.append(0x0A)
        }
        return rows
    }

    /// For each reading its place in the batch, and its row as a JSON object in hexadecimal.
    static func documents(of batch: NativeBatch) -> [UInt8] {
        var rows: [UInt8] = []
        var others = batch.tags
        others.site = nil
        for (place, item) in batch.items.enumerated() {
            var text: String?
            if case .text(let value) = item.value { text = value }
            let members = [
                ("t", item.time.iso8601), ("gateway", batch.sourceName(of: item)),
                ("node", batch.node.description), ("log", batch.log.description + logSuffix(of: item)),
                ("offset", item.offset.description),
                ("device", item.series.device.rawValue), ("metric", item.series.metric), ("unit", item.series.unit),
                ("quality", item.quality.jsonName), ("text", text), ("site", batch.tags.site),
                ("value", item.value.asNumber.map { String(decoding: Value.number($0).plainText, as: UTF8.self) }),
            ]
            var json = JSONWriter(reserving: 256)
            json.object { json in
                others.write(to: &json)
                for case (let name, let value?) in members {
                    json.key(name)
                    json.string(value.utf8.contains(0) ? value.replacing("\0", with: "\u{FFFD}") : value)
                }
            }
            rows += "\(place)\t\\\\x\(json.bytes.hexText)\n".utf8
        }
        return rows
    }
}

extension [UInt8] {
    /// Appends a tab and the escaped text. PostgreSQL cannot store U+0000.
    fileprivate mutating func append(column text: String?) {
        append(0x09)
        guard let text else { return self += "\\N".utf8 }
        for byte in text.utf8 {
            switch byte {
            case 0: self += "\u{FFFD}".utf8
            case 0x09: self += "\\t".utf8
            case 0x0A: self += "\\n".utf8
            case 0x0D: self += "\\r".utf8
            case 0x5C: self += "\\\\".utf8
            default: append(byte)
            }
        }
    }
}
