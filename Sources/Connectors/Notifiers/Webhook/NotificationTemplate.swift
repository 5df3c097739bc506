import Model
import Settings

/// Replaces `{{text}}` and the like with the members of a notification. Pure.
enum NotificationTemplate {
    /// Decides how values are escaped.
    enum Place {
        case json, url, header, text
    }

    private static let names = [
        "alarm", "fallback_for", "gateway", "health", "id", "limit", "measured", "series", "severity", "since", "site",
        "state", "text", "time", "unit", "value",
    ]

    /// A misspelt name would reach people in place of the alarm.
    static func check(_ template: String) throws {
        for part in template.split(separator: "{{", omittingEmptySubsequences: false).dropFirst() {
            let name = part.drop { $0 == "{" }.prefix { $0.isLetter || $0 == "_" }
            guard !name.isEmpty, part[name.endIndex...].hasPrefix("}}"), !names.contains(String(name)) else { continue }
            throw InvalidValue("has the unknown {{\(name)}}", suggestion: "known: " + names.joined(separator: ", "))
        }
    }

    /// Other braces stay, as receivers have templates of their own. Values are not searched for names again.
    static func fill(_ template: String, as place: Place, value: (String) -> String?) -> String {
        var result = ""
        var rest = template[...]
        while let first = rest.first {
            if first == "{", let name = names.first(where: { rest.hasPrefix("{{\($0)}}") }) {
                result += escaped(value(name) ?? "", for: place)
                rest = rest.dropFirst(name.count + 4)
            } else {
                result.append(rest.removeFirst())
            }
        }
        return result
    }

    static func escaped(_ text: String, for place: Place) -> String {
        switch place {
        case .text: text
        case .header: Escaped.header(text)
        // The template has the quotes.
        case .json: String(decoding: Escaped.json(text).utf8.dropFirst().dropLast(), as: UTF8.self)
        // Two dots would leave the path of the template.
        case .url: text.percentEncoded().replacingScalars([".": "%2E"])
        }
    }
}
