import Console

/// Rows under headings, never wider than the terminal. If there is too little room, columns that may shrink do so, the
/// widest first, but names only as far as they stay different. If that is not enough, counts become short, then
/// optional columns disappear, the last first, and only then is everything cut.
struct Table {
    struct Column {
        let title: String
        let isRight: Bool
        /// Minimum width; `nil` if the column never shrinks.
        let minWidth: Int?
        /// `true` if the column is optional: the table is still useful without it.
        let isOptional: Bool
        /// `true` if its cells tell the rows apart.
        var hasNames: Bool = false

        static func names(_ title: String, least: Int) -> Column {
            Column(title: title, isRight: false, minWidth: least, isOptional: false, hasNames: true)
        }
        static func left(_ title: String, least: Int? = nil, isOptional: Bool = false) -> Column {
            Column(title: title, isRight: false, minWidth: least, isOptional: isOptional)
        }
        static func right(_ title: String, isOptional: Bool = false) -> Column {
            Column(title: title, isRight: true, minWidth: nil, isOptional: isOptional)
        }
    }

    /// The width of each column; `nil` if there is no room for it.
    struct Layout: Equatable {
        fileprivate(set) var widths: [Int?]
        fileprivate(set) var isShort = false
        /// The columns whose names differ near their ends, and so lose their middles.
        fileprivate var keepsEnds: Set<Int> = []

        fileprivate func total(indent: Int) -> Int {
            let shown = widths.compactMap { $0 }
            return shown.reduce(0, +) + Table.gap * max(0, shown.count - 1) + indent
        }
    }

    let columns: [Column]
    var rows: [[Cell]] = []
    let indent: Int
    /// Text that is too long for a column, printed below a row. The key is the row's index.
    private var notes: [Int: [(text: String, tone: CellStyle)]] = [:]

    static let gap = 2
    private static let leastHeading = 4
    /// Limit for the lines of a note, which is usually an error message.
    private static let noteLines = 3

    init(_ columns: [Column], indent: Int = 0) {
        self.columns = columns
        self.indent = indent
    }

    /// Adds a note below the last row. Does nothing if there is no text.
    mutating func note(_ text: String?, _ tone: CellStyle = .warning) {
        guard let text, !text.isEmpty else { return }
        notes[rows.count - 1, default: []].append((text, tone))
    }

    func lines(_ terminal: Terminal) -> [String] {
        let layout = layout(terminal)
        var lines = [heading(layout, terminal)]
        for (index, row) in rows.enumerated() {
            lines.append(line(row, layout, terminal))
            for note in notes[index] ?? [] { lines += self.lines(note.text, note.tone, terminal) }
        }
        return lines
    }

    private func lines(_ note: String, _ tone: CellStyle, _ terminal: Terminal) -> [String] {
        let mark = String(repeating: " ", count: indent + Self.gap) + (tone == .warning ? "! " : "")
        let text = hanging(mark, note, to: terminal.width)
        return text.prefix(Self.noteLines).enumerated().map { place, line in
            let isCut = place == Self.noteLines - 1 && text.count > Self.noteLines
            return tone.styled(isCut ? cut(line, to: terminal.width - 2) + " …" : line, terminal)
        }
    }

    func heading(_ layout: Layout, _ terminal: Terminal) -> String {
        line(columns.map { Cell($0.title, .dim) }, layout, terminal)
    }

    func line(_ cells: [Cell], _ layout: Layout, _ terminal: Terminal) -> String {
        var line = String(repeating: " ", count: indent)
        var pending = 0
        for (index, cell) in cells.enumerated() {
            guard let width = layout.widths[index] else { continue }
            let text =
                layout.keepsEnds.contains(index)
                ? Self.withoutMiddle(cell.text, width) : Self.fitted(cell, width, layout)
            let space = width - Console.columns(text)
            // No line ends in spaces.
            if text.isEmpty {
                pending += width + Self.gap
                continue
            }
            line += String(repeating: " ", count: pending + (columns[index].isRight ? space : 0))
            line += cell.style.styled(text, terminal)
            pending = Self.gap + (columns[index].isRight ? 0 : space)
        }
        return line
    }

    private static func fitted(_ cell: Cell, _ width: Int, _ layout: Layout) -> String {
        let text = layout.isShort ? cell.short ?? cell.text : cell.text
        guard cell.keepsEnd, Console.columns(text) > width else { return cut(text, to: width) }
        return String(text.suffix(width))
    }

    private static func withoutMiddle(_ text: String, _ width: Int) -> String {
        guard Console.columns(text) > width else { return text }
        var end = text.suffix(width * 2 / 3)
        while Console.columns(String(end)) > width * 2 / 3 { end.removeFirst() }
        return cut(text, to: width - Console.columns(String(end))) + end
    }

    private static func areDifferent(_ names: Set<String>, _ shorten: (String) -> String) -> Bool {
        Set(names.map(shorten)).count == names.count
    }
}

extension Table {
    /// The layout for the current rows.
    func layout(_ terminal: Terminal) -> Layout { layout(naturalWidths(), terminal) }

    /// The layout for rows of these widths.
    func layout(_ natural: NaturalWidths, _ terminal: Terminal) -> Layout {
        var layout = Layout(widths: natural.full)
        guard layout.total(indent: indent) > terminal.width else { return layout }
        let least = columns.indices.map { leastWidth(of: $0, natural) }
        if Layout(widths: least).total(indent: indent) > terminal.width {
            layout = Layout(widths: natural.short, isShort: true)
        }
        while layout.total(indent: indent) > terminal.width {
            if shrinkWidest(&layout, to: least) || cutHeading(&layout, natural.data) { continue }
            if let index = columns.indices.last(where: { columns[$0].isOptional && layout.widths[$0] != nil }) {
                layout.widths[index] = nil
                // The other columns get back the width that they gave up, as far as there is room.
                for index in columns.indices where layout.widths[index] != nil {
                    layout.widths[index] = natural.short[index]
                }
                continue
            }
            if shrinkWidest(&layout, to: columns.map { $0.minWidth ?? .max }) { continue }
            guard let index = columns.indices.last(where: { (layout.widths[$0] ?? 0) > 1 }) else { break }
            layout.widths[index]? -= 1
        }
        for (index, names) in natural.names {
            guard let width = layout.widths[index] else { continue }
            if !Self.areDifferent(names, { cut($0, to: width) }) { layout.keepsEnds.insert(index) }
        }
        return layout
    }

    private func leastWidth(of index: Int, _ natural: NaturalWidths) -> Int {
        let full = natural.full[index]
        let least = min(full, columns[index].minWidth ?? .max)
        guard let names = natural.names[index] else { return least }
        let enough: Int? = (least..<full).first { width in
            Self.areDifferent(names) { cut($0, to: width) }
                || Self.areDifferent(names) { Self.withoutMiddle($0, width) }
        }
        return enough ?? full
    }

    /// Column widths at which nothing has to be cut.
    struct NaturalWidths: Equatable {
        /// Rows and headings, with full counts.
        var full: [Int]
        /// Rows and headings, with short counts.
        var short: [Int]
        /// Rows alone, with short counts.
        var data: [Int]
        /// The first different names, by their column.
        var names: [Int: Set<String>]

        /// Each new name causes a new layout.
        private static let nameLimit: Int = 128

        mutating func note(_ row: [Cell]) {
            for (index, known) in names where known.count < Self.nameLimit && !known.contains(row[index].text) {
                names[index]?.insert(row[index].text)
            }
            for (index, cell) in row.enumerated() {
                full[index] = max(full[index], Console.columns(cell.text))
                let short = Console.columns(cell.short ?? cell.text)
                self.short[index] = max(self.short[index], short)
                data[index] = max(data[index], short)
            }
        }
    }

    func naturalWidths() -> NaturalWidths {
        let titles = columns.map { Console.columns($0.title) }
        var natural = NaturalWidths(full: titles, short: titles, data: titles.map { _ in 0 }, names: [:])
        for index in columns.indices where columns[index].hasNames { natural.names[index] = [] }
        for row in rows { natural.note(row) }
        return natural
    }

    /// Narrows the widest column whose heading is wider than its counts. A cut heading loses less than a cut count.
    private func cutHeading(_ layout: inout Layout, _ data: [Int]) -> Bool {
        let wide = columns.indices.filter { index in
            guard columns[index].isRight, let width = layout.widths[index] else { return false }
            return width > max(data[index], Self.leastHeading)
        }
        guard let widest = wide.max(by: { layout.widths[$0]! < layout.widths[$1]! }) else { return false }
        layout.widths[widest]? -= 1
        return true
    }

    private func shrinkWidest(_ layout: inout Layout, to least: [Int]) -> Bool {
        let shrinkable = columns.indices.filter { index in
            columns[index].minWidth != nil && layout.widths[index] ?? 0 > least[index]
        }
        guard let widest = shrinkable.max(by: { layout.widths[$0]! < layout.widths[$1]! }) else { return false }
        layout.widths[widest]? -= 1
        return true
    }
}
