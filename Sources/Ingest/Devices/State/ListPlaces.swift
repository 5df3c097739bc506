import Catalogue
import Model

/// Keeps each element of a list at the position that it had first, so that it never continues the series of another.
/// Pure.
///
/// For example, the soil probes of channels 1 and 2 are `soil.0` and `soil.1`. If the first leaves the list, the second
/// stays `soil.1`.
struct ListPlaces: Sendable {
    /// Of the places in one list, unless the list itself is longer.
    private static let placeLimit = 256
    private static let listLimit = 256
    /// A device has few channels, and they return. Other names may be those of passing phones.
    private static let lastingKeys = ["channel", "ch"]

    /// A new element with one of these is reported if it continues the series of another.
    private static let probeKeys = ["sensor", "probe", "serial", "sn", "address", "addr", "lsid"]
    /// In these lists, a channel is that of a radio.
    private static let radioLists: Set<String> = [
        "wifi", "wlan", "ap", "aps", "networks", "radio", "rx", "gateways",
    ]

    /// The name of the element at each place, by the list and the member that has the names: `soil.channel`.
    private var owners: [String: [Int: String]] = [:]
    /// The element that each configured path had first.
    private var selected: [String: String] = [:]

    /// The member that names an element is stored like any other, so the places outlast a restart and a takeover.
    ///
    /// - Parameter stored: The newest reading of each series of the device, the oldest first.
    mutating func recall(_ stored: [Reading]) {
        for reading in stored {
            let parts = reading.series.metric.split(separator: ".")
            guard let key = parts.last, let place = parts.dropLast().last.flatMap({ Int($0) }),
                let name = ElementName(
                    key: String(key), value: String(decoding: reading.value.plainText, as: UTF8.self))
            else { continue }
            let id = (parts.dropLast(2) + [key]).joined(separator: ".")
            // Earlier versions have let a channel move to the front of a shorter list, so its highest place is its own.
            let other = owners[id]?.first { $0.value == name.identity && $0.key != place }?.key
            if let other, other > place, Self.lastingKeys.contains(key.lowercased()) { continue }
            if let other { owners[id]?[other] = nil }
            owners[id, default: [:]][place] = name.identity
        }
    }

    mutating func forgetPaths() { selected = [:] }

    /// Renames the values of elements that have moved. Returns a notice if a series or a path cannot keep its element.
    mutating func apply(to decoded: inout Decoded) -> DeviceNotice? {
        var notice: DeviceNotice?
        for path in decoded.numberedPaths {
            let first = selected[path.byPosition] ?? path.byName
            selected[path.byPosition] = first
            if let other = path.rival ?? (first == path.byName ? nil : first) {
                notice = notice ?? .ambiguousPath(path, other: other)
            }
        }
        let lists = Dictionary(grouping: decoded.elements, by: \.list).sorted { $0.key < $1.key }.prefix(Self.listLimit)
        for (list, elements) in lists {
            // The name of a list within an element changes with the position of that element, so it is left alone.
            guard !lists.contains(where: { $0.key != list && list.hasPrefix($0.key) }),
                Self.radioLists.isDisjoint(with: lowercasedWords(of: list)), Set(elements.map(\.name.key)).count == 1,
                Set(elements.map(\.name.identity)).count == elements.count
            else { continue }
            let moves = place(elements, notice: &notice)
            if moves.isEmpty { continue }
            func renamed(_ metric: String) -> String {
                let rest = metric.trimmingPrefix(list)
                let number = rest.prefix { $0 != "." }
                guard metric.hasPrefix(list), let place = Int(number).flatMap({ moves[$0] }) else { return metric }
                return "\(list)\(place)\(rest.dropFirst(number.count))"
            }
            for index in decoded.measurements.indices {
                decoded.measurements[index].metric = renamed(decoded.measurements[index].metric)
            }
            decoded.absent = decoded.absent.map(renamed)
        }
        return notice
    }

    /// Returns the places that differ from the positions, by position.
    ///
    /// - Parameter elements: Of one list, and with one key.
    private mutating func place(_ elements: [ListElement], notice: inout DeviceNotice?) -> [Int: Int] {
        let list = elements[0].list
        let key = elements[0].name.key
        guard var owners = owners[list + key] ?? (owners.count < Self.listLimit ? [:] : nil) else { return [:] }
        defer { self.owners[list + key] = owners }
        let places = Dictionary(owners.map { ($1, $0) }, uniquingKeysWith: min)
        let present = Set(elements.map(\.name.identity))
        let keepsPlaces = Self.lastingKeys.contains(key.lowercased()) && owners.count < Self.placeLimit
        func isFree(_ place: Int) -> Bool { owners[place].map { !keepsPlaces && !present.contains($0) } ?? true }
        var moves: [Int: Int] = [:]
        var next = 0
        for element in elements {
            var place = places[element.name.identity] ?? element.position
            if places[element.name.identity] == nil, !isFree(place) {
                while !isFree(next) { next += 1 }
                place = next
            }
            if let former = owners.updateValue(element.name.identity, forKey: place), former != element.name.identity,
                Self.probeKeys.contains(key.lowercased())
            {
                notice = .elementReplaced(series: "\(list)\(place)", former: former, new: element.name)
            }
            if place != element.position { moves[element.position] = place }
        }
        return moves
    }
}

extension ElementName {
    /// `"01"` may have been stored as the number 1.
    fileprivate var identity: String { Int(value).map(String.init) ?? value }
}
