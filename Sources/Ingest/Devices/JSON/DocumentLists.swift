import Model

/// A configured path that has a number in place of a list's element, where the element has a name of its own.
package struct NumberedPath: Hashable, Sendable {
    package let path: String
    /// The path with the name of the element at that position: `probes.id=2.t`.
    let byName: String
    /// `probes.#1.t`
    let byPosition: String
    /// The path of another element that has the number as its name; `nil` if there is none.
    let rival: String?
}

/// The lists of one document, for paths that select their elements.
///
/// | part of a path | element |
/// |---|---|
/// | `channel=2` | the first whose member `channel` is 2 |
/// | `#1` | the second |
/// | `1` | the second, or else the one whose `id` is 1 |
struct DocumentLists: JSONVisitor {
    private typealias Members = [(key: String, value: String)]

    /// By the path of the list, with a dot after it.
    private var lists: [String: [Int: Members]] = [:]

    /// `true` if the path has a part of the table above.
    static func isNeeded(by path: String) -> Bool {
        path.split(separator: ".").contains { $0.contains("=") || Int($0.trimmingPrefix("#")) != nil }
    }

    init(_ payload: [UInt8]) throws(Rejection) {
        if payload.dropFirst(byteOrderMark(of: payload)).first(where: { $0 > 0x20 }) == UInt8(ascii: "[") {
            lists[""] = [:]
        }
        try JSONScanner.scan(payload, into: &self)
    }

    mutating func container(isArray: Bool, at path: [UInt8]) {
        if isArray { lists[String(decoding: path, as: UTF8.self) + "."] = [:] }
    }

    mutating func leaf(_ leaf: JSONLeaf, at path: [UInt8]) {
        let parts = path.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false).suffix(2)
        guard !lists.isEmpty, parts.count == 2, let number = parts.first, let key = parts.last,
            let position = Int(String(decoding: number, as: UTF8.self))
        else { return }
        let value: String
        switch leaf {
        case .text(let text), .longInteger(let text): value = String(decoding: text, as: UTF8.self)
        case .number(let number): value = String(decoding: Value.number(number).plainText, as: UTF8.self)
        case .flag(let flag): value = "\(flag)"
        default: return
        }
        let list = String(decoding: path[..<number.startIndex], as: UTF8.self)
        lists[list]?[position, default: []].append((String(decoding: key, as: UTF8.self), value))
    }

    /// The path with plain positions, as far as its elements are found.
    func resolve(_ path: String, numbered: inout [NumberedPath]) -> String {
        var resolved = ""
        var rest = path[...]
        while !rest.isEmpty {
            var part = rest.prefix { $0 != "." }
            var place = String(part)
            if let elements = lists[resolved] {
                if let (position, selector) = Self.element(in: elements, selectedBy: rest) {
                    part = rest.prefix(selector.count)
                    place = "\(position)"
                } else if part.hasPrefix("#") {
                    place.removeFirst()
                } else if let position = Int(part), let name = elements[position].flatMap(Self.name) {
                    func replaced(by text: String) -> String {
                        String(path[..<part.startIndex]) + text + String(path[part.endIndex...])
                    }
                    let rival = elements.values.compactMap(Self.name).first { $0.isInSeriesNames && $0.value == part }
                    numbered.append(
                        NumberedPath(
                            path: path, byName: replaced(by: name.selector), byPosition: replaced(by: "#" + part),
                            rival: rival.flatMap { $0 == name ? nil : replaced(by: $0.selector) }))
                }
            }
            resolved += place + "."
            rest = rest[part.endIndex...].dropFirst()
        }
        return String(resolved.dropLast())
    }

    private static func name(of members: Members) -> ElementName? {
        members.compactMap(ElementName.init).min { $0.rank < $1.rank }
    }

    /// A value may have dots, so the whole rest of the path is compared.
    private static func element(in elements: [Int: Members], selectedBy rest: Substring) -> (Int, selector: String)? {
        guard rest.contains("=") else { return nil }
        let matches = elements.flatMap { position, members in
            members.map { (position, selector: $0.key + "=" + $0.value) }.filter {
                (rest + ".").hasPrefix($0.selector + ".")
            }
        }
        return matches.min { ($1.selector.count, $0.0) < ($0.selector.count, $1.0) }
    }
}
