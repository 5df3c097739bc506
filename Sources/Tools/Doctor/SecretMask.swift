import Devices
import Model
import Settings

/// Removes secrets from the texts of a bug report. It learns them from files and configurations first, as servers and
/// programs repeat them in their errors. It also masks those that a name or a place gives away.
struct SecretMask {
    /// Their values are free text, or identify a person.
    private static let privateKeys = [
        "headers", "properties", "body", "environment", "verbs", "chat", "user", "to", "from",
    ]
    /// Shorter ones would match other words.
    private static let shortest = 6

    /// The longest first.
    private var secrets: [Substring] = []

    /// Learns the words of a password, token, key or URL file.
    mutating func learn(file contents: [UInt8]) {
        let text = String(decoding: contents, as: UTF8.self)
        guard !text.contains("BEGIN CERTIFICATE") || text.contains("PRIVATE KEY") else { return }
        // The password file of the sensors also names their users.
        learn(text.split(whereSeparator: \.isWhitespace).filter { !$0.hasPrefix("sensor") })
        learn(text.split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("user sensor") })
        learn(url: text, isWebhook: true)
    }

    private mutating func learn(_ words: [Substring]) {
        secrets = Set(secrets + words.filter { $0.count >= Self.shortest }).sorted { $0.count > $1.count }
    }

    /// - Parameter isWebhook: `true` if the last level of its path may be a secret by itself.
    private mutating func learn(url: String, isWebhook: Bool) {
        guard let scheme = url.firstRange(of: "://") else { return }
        let tail = url[scheme.upperBound...].drop { $0 != "/" && $0 != "?" }.prefix { !$0.isWhitespace }
        let path = tail.prefix { $0 != "?" }
        let values = tail.dropFirst(path.count).split(separator: "&").compactMap { $0.split(separator: "=").last }
        learn([path] + values + (isWebhook ? path.split(separator: "/").suffix(1) : []))
    }

    // MARK: Configurations

    /// Returns a TOML file without comments and private values, and learns these.
    mutating func masking(configuration text: [UInt8]) -> String {
        guard let root = TOMLTable(text) else { return "it is missing, or is no TOML" }
        var lines: [String] = []
        for section in root.entries {
            for table in section.item.tables {
                lines.append("[\(section.key)]")
                for entry in table.entries { lines.append("    " + masking(entry, in: section.key)) }
            }
        }
        return lines.joined(separator: "\n")
    }

    private mutating func masking(_ entry: TOMLTable.Entry, in section: String) -> String {
        let isProgram = section == "device" && entry.key == "command"
        guard isProgram || Self.privateKeys.contains(entry.key) else {
            return "\(entry.key) = \(masking(entry.item, in: section))"
        }
        let texts = Self.texts(in: entry.item).dropFirst(isProgram ? 1 : 0)
        learn(texts.flatMap { $0.split { $0.isWhitespace || "=\"',{}".contains($0) } })
        return "\(entry.key) = \(Credentials.mask)"
    }

    private mutating func masking(_ item: TOMLItem, in section: String) -> String {
        switch item.value {
        case .table(let table): return "{ \(table.entries.map { masking($0, in: section) }.joined(separator: ", ")) }"
        case .array(let items): return "[\(items.map { masking($0, in: section) }.joined(separator: ", "))]"
        case .string(let text):
            learn(url: text, isWebhook: section == "notify")
            return text.debugDescription
        case .integer(let number): return "\(number)"
        case .float(let number): return "\(number)"
        case .boolean(let flag): return "\(flag)"
        case .dateTime: return item.description
        }
    }

    private static func texts(in item: TOMLItem) -> [String] {
        switch item.value {
        case .table(let table): table.entries.flatMap { texts(in: $0.item) }
        case .array(let items): items.flatMap(texts)
        case .string(let text): [text]
        default: []
        }
    }

    // MARK: Other texts

    func masking(_ text: String) -> String {
        var text = text.maskingURLs(.pathAndQuery)
        for secret in secrets { text.replace(secret, with: Credentials.mask) }
        return text.split(separator: "\n", omittingEmptySubsequences: false).map {
            Credentials.hidden(in: Array($0.utf8))
        }
        .joined(separator: "\n")
    }

    /// The result is still JSON.
    func masking(_ json: JSONValue) -> String {
        var writer = JSONWriter()
        write(json, to: &writer)
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    private func write(_ json: JSONValue, to writer: inout JSONWriter) {
        switch json {
        case .null: writer.null()
        case .flag(let flag): writer.flag(flag)
        case .number(let digits): writer.raw(digits.utf8)
        case .text(let text): writer.string(masking(text))
        case .array(let elements): writer.array { writer in for element in elements { write(element, to: &writer) } }
        case .object(let members):
            writer.object { writer in
                for member in members {
                    writer.key(member.name)
                    write(member.value, to: &writer)
                }
            }
        }
    }
}
