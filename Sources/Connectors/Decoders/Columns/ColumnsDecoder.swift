package import Devices
import Model

/// `columns`: each line has one value for each configured name, such as `21.5,55`.
///
/// The separator is a semicolon or a tab if the line has one, or else a comma, or else spaces. A line with another
/// number of columns is rejected whole, as its values could land in the wrong series.
struct ColumnsDecoder: Decoder {
    let settings: DecoderSettings

    func decode(_ message: Message) -> Decoded {
        Decoded { () throws(Rejection) in
            let lines = try PlainValue.content(of: message).split(separator: 0x0A)
            let all: [[[UInt8]]] = try lines.map { (line) throws(Rejection) in try cells(of: line) }
            let rows = all.filter { !isHeading($0) }
            guard rows.count < 2 else {
                throw Rejection(.malformed, "the message has \(rows.count) rows of values: send one at a time")
            }
            var decoded = Decoded()
            decoded.heading = all.last(where: isHeading).map(comparison)
            for (metric, cell) in zip(settings.columns, rows.first ?? []) where !metric.isEmpty {
                if cell.isEmpty || PlainValue.isAbsence(cell) {
                    decoded.dropped.add(1, .noValue)
                    decoded.addAbsent(metric)
                    continue
                }
                decoded.add { () throws(Rejection) in
                    var found = try PlainValue.optional(cell, metric: metric)
                    if let unit = settings.units[metric], found?.value.isFlag == false { found?.unit = unit }
                    return found
                }
            }
            return decoded
        }
    }

    private func cells(of line: ArraySlice<UInt8>) throws(Rejection) -> [[UInt8]] {
        let count = settings.columns.count
        let separator = count == 1 ? 0x0A : ";\t,".utf8.first(where: line.contains) ?? 0x20
        var cells = line.split(separator: separator, omittingEmptySubsequences: separator == 0x20).map { cell in
            let text = PlainValue.trimmed(cell)
            let isQuoted = text.count > 1 && text.first == UInt8(ascii: "\"") && text.last == text.first
            return isQuoted ? Array(text.dropFirst().dropLast()) : text
        }
        // Some sketches print the separator after each value.
        if cells.count == count + 1, cells.last == [] { cells.removeLast() }
        guard cells.count == count else {
            throw Rejection(.malformed, "\(excerpt(line)) has \(cells.count) columns, but `columns` has \(count)")
        }
        return cells
    }

    private func comparison(withHeading cells: [[UInt8]]) -> Decoded.Heading {
        let sent: [String] = cells.map { String(decoding: $0, as: UTF8.self) }
        let names: [String] = sent.map { $0.lowercased() }
        let hasMoved: Bool = zip(settings.columns.map { $0.lowercased() }, names).contains { declared, name in
            declared != name && names.contains(declared)
        }
        return hasMoved ? .reordered(sent: sent, declared: settings.columns) : .fitting
    }

    /// Loggers print the names of their columns when they start.
    private func isHeading(_ cells: [[UInt8]]) -> Bool {
        cells.count > 1
            && cells.allSatisfy { cell in
                !cell.isEmpty && TextNumber(cell[...]) == .none && PlainValue.flag(cell) == nil
                    && !PlainValue.isAbsence(cell)
            }
    }
}

extension Value {
    fileprivate var isFlag: Bool { if case .flag = self { true } else { false } }
}

extension DecoderKind {
    package static let columns = DecoderKind(
        "columns", keys: [.columns, .units], make: { ColumnsDecoder(settings: $0) })
}
