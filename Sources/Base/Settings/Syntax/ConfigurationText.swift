/// A TOML file as lines, for changes that keep its comments and its layout. It finds only tables with a header line,
/// and is no parser: callers load the result before they write it.
package struct ConfigurationText {
    /// A header line, and the lines up to the next one. Tables such as `[device.rules]` are part of their `[[device]]`.
    package struct Table {
        /// Empty for the lines before the first header.
        package let name: String
        package fileprivate(set) var lines: [String]
        /// The comments directly above the header of a table that was cut out.
        fileprivate var comments: [String] = []

        package var text: String { (comments + lines).joined(separator: "\n") + "\n" }

        /// The lines without the blank ones and the comments.
        package var settings: String { lines.filter(hasSetting).joined(separator: "\n") }

        /// The line after the last one of its own keys.
        private var endOfKeys: Int {
            let end = lines.indices.dropFirst().first { header(of: lines[$0]) != nil } ?? lines.count
            return (lines[..<end].lastIndex(where: hasSetting) ?? 0) + 1
        }

        private func line(of key: String) -> Int? {
            lines.prefix(endOfKeys).firstIndex { $0.filter { !$0.isWhitespace }.hasPrefix(key + "=") }
        }

        /// Also those of its inner tables.
        package var keys: [String] {
            lines.filter { hasSetting($0) && $0.contains("=") }.map {
                $0.prefix { $0 != "=" }.filter { !$0.isWhitespace }
            }
        }

        /// For messages, such as `[[control]] "heating"`.
        package var title: String {
            let label = (line(of: "name") ?? line(of: "id")).map { index in
                lines[index].drop { $0 != "=" }.dropFirst().prefix { $0 != "#" }.filter { !$0.isWhitespace }
            }
            let header = name.isEmpty ? "its first lines" : lines[0].prefix { $0 != "#" }.filter { !$0.isWhitespace }
            return [header, label].compactMap(\.self).joined(separator: " ")
        }

        package func has(_ key: String) -> Bool { line(of: key) != nil }

        /// - Parameter value: As TOML. It replaces a value that has one line, and leaves the comment after that.
        package mutating func set(_ key: String, to value: String) {
            if let index = line(of: key) {
                lines[index] = "\(lines[index].prefix { $0 != "=" })= \(value)\(ending(of: lines[index]))"
            } else {
                lines.insert("\(key) = \(value)", at: endOfKeys)
            }
        }

        /// Removes a key whose value has one line, and leaves the comment after that.
        package mutating func remove(_ key: String) {
            guard let index = line(of: key) else { return }
            let comment = ending(of: lines[index]).drop(while: \.isWhitespace)
            lines.replaceSubrange(index...index, with: comment.isEmpty ? [] : [String(comment)])
        }
    }

    package var tables = [Table(name: "", lines: [])]

    package init(_ text: String) {
        for bytes in text.utf8.split(separator: 0x0A, omittingEmptySubsequences: false) {
            let line = String(decoding: bytes, as: UTF8.self)
            if let name = header(of: line), !name.hasPrefix(tables[tables.count - 1].name + ".") {
                tables.append(Table(name: name, lines: []))
            }
            tables[tables.count - 1].lines.append(line)
        }
    }

    package var lines: [String] { tables.flatMap(\.lines) }

    /// It ends with a line break.
    package var text: String {
        let text = lines.joined(separator: "\n")
        return text.isEmpty || text.utf8.last == 0x0A ? text : text + "\n"
    }

    /// The positions in ``tables`` of those with this name, in the order of the file.
    package func positions(of name: String) -> [Int] { tables.indices.filter { tables[$0].name == name } }

    /// - Parameter line: Counted from 1.
    package func table(atLine line: Int) -> Table? {
        var end = 0
        return tables.first {
            end += $0.lines.count
            return line <= end
        }
    }

    /// Finds a line of another text that has tables of this one, in any order and with some keys set. Returns the
    /// header for a line that only the other has. Lines are counted from 1.
    package func line(like line: Int, of other: ConfigurationText) -> Int? {
        guard line >= 1, let wanted = other.table(atLine: line) else { return nil }
        let text = other.lines[line - 1]
        let settings = Set(wanted.lines)
        var best: (line: Int, likeness: Int)?
        var start = 1
        for table in tables {
            defer { start += table.lines.count }
            let offset = table.lines.firstIndex(of: text)
            // The first lines of the site file follow the last table of the board.
            guard wanted.name.isEmpty ? offset != nil : table.title == wanted.title else { continue }
            let likeness = table.lines.count { hasSetting($0) && settings.contains($0) }
            // Of equal tables, the later one is the mistake.
            if likeness >= best?.likeness ?? 0 { best = (start + (offset ?? 0), likeness) }
        }
        return best?.line
    }

    /// Returns the position of the table whose header is on this line, which is counted from 1.
    package func position(ofHeaderAt line: Int) -> Int? {
        var start = 1
        return tables.firstIndex { table in
            defer { start += table.lines.count }
            return start == line && !table.name.isEmpty
        }
    }

    /// Returns a table with its comments: those directly above it, and those directly below that precede no header.
    package func copy(at position: Int) -> Table {
        let table = tables[position]
        let above = tables[position - 1].lines
        return Table(
            name: table.name, lines: Array(table.lines[..<end(at: position)]),
            comments: above.suffix(above.reversed().prefix(while: isComment).count))
    }

    /// Removes what ``copy(at:)`` returns. The other tables keep their positions.
    ///
    /// - Parameter keepsComments: `true` leaves the comments above it, for a table that goes nowhere else.
    package mutating func remove(at position: Int, keepsComments: Bool) {
        if !keepsComments { tables[position - 1].lines.removeLast(copy(at: position).comments.count) }
        let rest = tables[position].lines[end(at: position)...]
        let followsComment = tables[position - 1].lines.last.map(isComment) == true
        let blankLines = followsComment ? 0 : rest.prefix { $0.allSatisfy(\.isWhitespace) }.count
        tables[position] = Table(name: "", lines: Array(rest.dropFirst(blankLines)))
    }

    /// Inserts tables before the one at this position and its comments; `nil` appends them.
    package mutating func insert(_ new: [Table], before position: Int?) {
        guard !new.isEmpty else { return }
        var text = new.map(\.text).joined(separator: "\n")
        guard let position else {
            let before = self.text
            let needsBlankLine = !before.isEmpty && !before.hasSuffix("\n\n")
            self = ConfigurationText(before + (needsBlankLine ? "\n" : "") + text)
            return
        }
        let lines = lines
        let start = tables[..<position].reduce(0) { $0 + $1.lines.count } - copy(at: position).comments.count
        text = (lines[..<start] + [text] + lines[start...]).joined(separator: "\n")
        self = ConfigurationText(text)
    }

    /// The index after the last line that belongs to a table.
    private func end(at position: Int) -> Int {
        let lines = tables[position].lines
        let endOfSettings = (lines.lastIndex(where: hasSetting) ?? 0) + 1
        let end = endOfSettings + lines[endOfSettings...].prefix(while: isComment).count
        let precedesHeader = end == lines.count && position + 1 < tables.count
        return precedesHeader ? endOfSettings : end
    }
}

/// Returns the comment at the end of a line with the spaces before it, or else its carriage return, if any.
private func ending(of line: String) -> Substring {
    var quote: Character?
    var isEscaped = false
    let comment = line.firstIndex { character in
        defer { isEscaped = quote == "\"" && character == "\\" && !isEscaped }
        if quote == nil, character == "\"" || character == "'" {
            quote = character
        } else if character == quote, !isEscaped {
            quote = nil
        }
        return quote == nil && character == "#"
    }
    let value = line[..<(comment ?? line.endIndex)]
    return line[value.dropLast(value.reversed().prefix(while: \.isWhitespace).count).endIndex...]
}

private func isComment(_ line: String) -> Bool { line.first { !$0.isWhitespace } == "#" }

/// `device` for the line `[[device]]`; `nil` for a line that is no header.
private func header(of line: String) -> String? {
    let text = line.prefix { $0 != "#" }.filter { !$0.isWhitespace && $0 != "\u{FEFF}" }
    guard text.hasPrefix("["), text.hasSuffix("]") else { return nil }
    let name = text.filter { $0 != "[" && $0 != "]" }
    return name.first?.isLetter ?? false ? name : nil
}

private func hasSetting(_ line: String) -> Bool { line.first { !$0.isWhitespace }.map { $0 != "#" } ?? false }
