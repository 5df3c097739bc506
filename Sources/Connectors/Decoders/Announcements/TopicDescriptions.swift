import Catalogue
package import Devices
import Model
import Synchronization

/// What announcements say about the values of each topic, for the entries that read those topics themselves. Pure.
///
/// A description has a kind, a quantity, a display name, and the announced unit as its `impliedUnit`.
package final class TopicDescriptions: Sendable, Equatable {
    /// The descriptions by topic, and then by the dotted path in the payload. The whole payload has the empty path.
    fileprivate let topics: [String: [String: SeriesTraits]]
    /// The topics of the devices that announce their sleep.
    fileprivate let sleepers: Set<String>
    /// All routes of a broker share one instance and are compared one by one, so that must be quick.
    private let digest: Int

    package init(_ catalogs: [DeviceCatalog]) {
        // zigbee2mqtt's own format has only units, so it yields to what it announces for Home Assistant.
        let onlyUnits = Self.descriptions(in: catalogs.filter { $0.source.format == .zigbee2mqtt })
        let others = Self.descriptions(in: catalogs.filter { $0.source.format != .zigbee2mqtt })
        topics = others.merging(onlyUnits) { $0.merging($1) { first, _ in first } }
        let entities = catalogs.flatMap(\.allEntities)
        let sleeping = Set(entities.filter(\.source.isOfSleeper).map(\.device))
        sleepers = Set(entities.filter { sleeping.contains($0.device) }.map(\.topic))
        digest = [topics.hashValue, sleepers.hashValue].hashValue
    }

    private static func descriptions(in catalogs: [DeviceCatalog]) -> [String: [String: SeriesTraits]] {
        var found: [String: [String: Set<SeriesTraits>]] = [:]
        for catalog in catalogs {
            for entity in catalog.allEntities {
                guard let (path, traits) = entity.description(in: catalog.source.format) else { continue }
                found[entity.topic, default: [:]][path, default: []].insert(traits)
            }
        }
        // A value whose announcements disagree gets none of them.
        return found.mapValues { $0.compactMapValues { $0.count == 1 ? $0.first : nil } }
    }

    package static func == (left: TopicDescriptions, right: TopicDescriptions) -> Bool { left.digest == right.digest }

    /// Returns a decoder that adds these descriptions to the values of `decoder`, which has these settings.
    package func describing(_ decoder: any Decoder, settings: DecoderSettings) -> any Decoder {
        topics.isEmpty && sleepers.isEmpty
            ? decoder : DescribingDecoder(decoder: decoder, settings: settings, descriptions: self)
    }
}

/// A new announcement or a reload makes a new one, so what it remembers is never outdated.
private final class DescribingDecoder: Decoder {
    private let decoder: any Decoder
    private let settings: DecoderSettings
    private let descriptions: TopicDescriptions
    /// The descriptions by metric, for each announced topic that has had a document.
    private let described: Mutex<[String: [String: SeriesTraits]]> = Mutex([:])

    init(decoder: any Decoder, settings: DecoderSettings, descriptions: TopicDescriptions) {
        self.decoder = decoder
        self.settings = settings
        self.descriptions = descriptions
    }

    func decode(_ message: Message) -> Decoded {
        var decoded = decoder.decode(message)
        if descriptions.sleepers.contains(message.topic) { decoded.isOfSleeper = true }
        guard let paths = descriptions.topics[message.topic] else { return decoded }
        let first = message.payload.first { $0 > 0x20 }
        guard first == UInt8(ascii: "{") || first == UInt8(ascii: "[") else {
            if decoded.measurements.count == 1 { decoded.descriptions[decoded.measurements[0].metric] = paths[""] }
            return decoded
        }
        let announced = descriptionsByMetric(of: paths, in: message.topic)
        decoded.descriptions = announced.merging(decoded.descriptions) { $1.over($0) }
        return decoded
    }

    private func descriptionsByMetric(of paths: [String: SeriesTraits], in topic: String) -> [String: SeriesTraits] {
        if let known = described.withLock({ $0[topic] }) { return known }
        var found: [String: SeriesTraits] = [:]
        for (path, traits) in paths.sorted(by: { $0.key < $1.key }) {
            for metric in settings.metrics(at: path, in: topic) { found[metric] = traits }
        }
        // The names are usually the paths, and then both tables share their memory.
        if found == paths { found = paths }
        described.withLock { [found] in $0[topic] = found }
        return found
    }
}

extension Entity {
    /// The payloads for on and off that decoders read in the same way.
    private static let usualStates: [[String]] = [[], ["on", "off"], ["true", "false"], ["1", "0"]]

    /// `true` if the announced value is not the one in the message, as with a template that computes it.
    var convertsValue: Bool {
        source.template != nil || !source.range.isEmpty || !source.words.isEmpty
            || !Self.usualStates.contains(source.states.map { $0.lowercased() })
    }

    fileprivate func description(in format: AnnouncementSource.Format) -> (path: String, traits: SeriesTraits)? {
        var traits = SeriesTraits()
        traits.impliedUnit = source.unit.flatMap(Units.storable)
        switch format {
        case .tasmota: return nil
        case .zigbee2mqtt:
            guard let unit = traits.impliedUnit else { return nil }
            // A unit that Covey does not know, such as kVArh, must not end a counter.
            let guess = SeriesMeaning(of: Series(device: .derived, metric: metric)).kind
            if UnitTable.symbol(of: unit) == nil, guess.isCounter { traits.kind = guess }
            return (metric, traits)
        case .homeAssistant:
            guard !convertsValue, source.member == nil else { return nil }
            traits.kind = source.traits.kind
            traits.isZeroReset = source.traits.isZeroReset
            traits.quantity = source.traits.quantity
            if SeriesTraits.isValid(name: metric) { traits.name = metric }
            return (source.path.joined(separator: "."), traits)
        }
    }
}
