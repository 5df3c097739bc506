import APIDocuments
import Model

@testable import covey

/// Random documents in the form of a daemon's answers. Every text may be long, wide or malicious, and every number
/// huge.
struct RandomDocument {
    var random: SplitMix

    private static let letters: [[Unicode.Scalar]] = [
        Array("abcdefghijklmnopqrstuvwxyz0123456789-_./".unicodeScalars), Array("äöüßéñ°µ–…€".unicodeScalars),
        Array("温度湿度センサー한국어ｗｉｄｅ".unicodeScalars), ["a", "\u{301}", "\u{308}", "\u{20DD}", "e", "\u{30C}"],
        Array("🌱🏠🔋👍🏽🇩🇪".unicodeScalars) + ["❤", "\u{FE0F}", "\u{200D}"],
        [
            "\u{1B}", "[", "3", "1", "m", "\n", "\r", "\t", "\u{7}", "\u{0}", "\u{9B}", "\u{202E}", "\u{2028}",
            "\u{FEFF}",
        ],
        Array("שלום عربى ไทย".unicodeScalars) + [" ", " "], ["\"", "\\", "|", " ", "$", "`", "\u{E000}", "\u{AD}"],
    ]

    mutating func text(upTo most: Int = 140) -> String {
        let kinds = (0..<Int.random(in: 1...3, using: &random)).map { _ in Self.letters.randomElement(using: &random)! }
        var text = String.UnicodeScalarView()
        for _ in 0..<Int.random(in: 0...most, using: &random) {
            text.append(kinds.randomElement(using: &random)!.randomElement(using: &random)!)
        }
        return String(text)
    }

    mutating func number() -> JSONValue {
        switch Int.random(in: 0..<6, using: &random) {
        case 0: .number(String(Int64.random(in: .min ... .max, using: &random)))
        case 1: .number(String(Double.random(in: -1e12...1e12, using: &random)))
        case 2: .number("1e308")
        default: .number(String(Int64(1) << Int64.random(in: 0..<40, using: &random)))
        }
    }

    mutating func make<Content: DocumentValue>(_ type: Content.Type = Content.self) throws -> Content {
        try Content(reading: value(of: Content.schema, depth: 0))
    }

    mutating func readings() -> [JSONValue] {
        list { document in
            let value = [document.number(), .flag(true), .text(document.text(upTo: 256)), .null]
                .randomElement(using: &document.random)!
            return .object([
                .init(name: "device", value: .text(document.text())),
                .init(name: "metric", value: .text(document.text())),
                .init(name: "t", value: document.number()), .init(name: "value", value: value),
                .init(name: "unit", value: .text(document.text(upTo: 30))),
                .init(name: "gateway", value: .text(document.text())),
                .init(name: "node", value: .text(document.text(upTo: 4))),
                .init(name: "quality", value: .text(Bool.random(using: &document.random) ? "good" : document.text())),
                .init(name: "history", value: .array(document.list(upTo: 24) { $0.number() })),
            ])
        }
    }

    // MARK: Parts

    private mutating func value(of schema: Schema, depth: Int) -> JSONValue {
        switch schema {
        case .flag: .flag(Bool.random(using: &random))
        case .integer: [number()].first { $0.integer != nil } ?? .number("0")
        case .number: number()
        case .text: .text(text())
        case .null: .null
        case .words(let words): .text(words.randomElement(using: &random)!)
        case .array(let element): .array(list(upTo: depth > 5 ? 0 : 3) { $0.value(of: element, depth: depth + 1) })
        case .map(let member):
            .object(list { .init(name: $0.text(upTo: 40), value: $0.value(of: member, depth: depth + 1)) })
        case .anyOf(let choices): value(of: choices.randomElement(using: &random)!, depth: depth)
        case .document(let type):
            .object(type.members.map { .init(name: $0.name, value: value(of: $0.schema, depth: depth + 1)) })
        }
    }

    private mutating func list<T>(upTo most: Int = 4, _ make: (inout RandomDocument) -> T) -> [T] {
        (0..<Int.random(in: 0...most, using: &random)).map { _ in make(&self) }
    }
}

/// Seeded, so that failures can be reproduced.
struct SplitMix: RandomNumberGenerator {
    var state: UInt64

    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var word = state
        word = (word ^ (word >> 30)) &* 0xBF58_476D_1CE4_E5B9
        word = (word ^ (word >> 27)) &* 0x94D0_49BB_1331_11EB
        return word ^ (word >> 31)
    }
}
