import Catalogue
import Devices
import Model

/// One value that a device has announced.
struct Entity: Hashable, Sendable {
    /// Raw values are saved.
    enum Kind: String, Sendable {
        /// A number if it looks like one, and otherwise a text.
        case guessed = ""
        case number, text
    }

    /// Where the value is, and how to read it.
    struct Source: Hashable, Sendable {
        var topic: String
        var unit: String?
        /// The place in a JSON payload; empty for the whole payload.
        var path: [String] = []
        /// In place of ``path``, if it does more than select.
        var template: String?
        /// The member to take if the result is a JSON object.
        var member: String?
        /// `true` if a result that is no such object has no value.
        var needsMember = false
        /// The payloads for on and off; empty unless it is a flag.
        var states: [String] = []
        /// Payloads, each followed by the word that it stands for.
        var words: [String] = []
        var kind = Kind.guessed
        /// The numbers that mean 0 and 100 %; empty if there is no conversion.
        var range: [Double] = []
        /// `true` for the will of a device that sleeps between its readings.
        var isOfSleeper = false
        var traits = SeriesTraits()
    }

    var device: String
    var metric: String
    var source: Source
    /// Its `unique_id`, or else its place among the announcements.
    var identity = ""
    /// The first of its device's identifiers.
    var deviceIdentity = ""
    /// `false` if ``device`` is only a part of the topic, as the announcement has no name for it.
    var hasDeviceName = true
    /// `true` for what the first releases read: simple components whose template only selects. Their names must stay.
    var isBasic = true

    private static let sleeperMark = "sleeps"

    var topic: String { source.topic }

    /// The form in which it is saved. The first releases saved only the first three lists.
    var texts: [[String]] {
        let flags = [hasDeviceName, isBasic, source.needsMember].map { $0 ? "1" : "" }
        // Earlier versions ignore a word without its partner, and an end of the range that is no number.
        let words = source.words + (source.isOfSleeper ? [Self.sleeperMark] : [])
        return [
            [device, topic, metric, source.unit ?? ""], source.path, source.states,
            [identity, deviceIdentity, source.template ?? "", source.member ?? "", source.kind.rawValue] + flags,
            source.range.map { "\($0)" } + source.traits.words, words,
        ]
    }

    var bytes: Int { texts.joined().reduce(0) { $0 + $1.utf8.count + 1 } }
}

extension Entity {
    init?(texts: [[String]]) {
        guard texts.count >= 3, texts[0].count == 4 else { return nil }
        self.init(
            device: texts[0][0], metric: texts[0][2],
            source: Source(topic: texts[0][1], unit: Units.announced(texts[0][3]), path: texts[1], states: texts[2]))
        guard texts.count == 6, texts[3].count == 8 else { return }
        let more = texts[3]
        identity = more[0]
        deviceIdentity = more[1]
        source.template = more[2].isEmpty ? nil : more[2]
        source.member = more[3].isEmpty ? nil : more[3]
        source.kind = Kind(rawValue: more[4]) ?? .guessed
        hasDeviceName = !more[5].isEmpty
        isBasic = !more[6].isEmpty
        source.needsMember = !more[7].isEmpty
        source.range = texts[4].compactMap(Double.init)
        source.traits = SeriesTraits(words: texts[4])
        source.isOfSleeper = !texts[5].count.isMultiple(of: 2) && texts[5].last == Self.sleeperMark
        source.words = texts[5].dropLast(source.isOfSleeper ? 1 : 0)
    }
}
