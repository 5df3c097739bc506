import APIDocuments
import ArgumentParser
import Console
import Model
import Settings

/// An answer that is a list, or has one.
protocol Listing: DocumentValue {
    associatedtype Item

    /// The member that has the list; `nil` if the answer is an array.
    static var member: String? { get }
    var items: [Item] { get }
}

extension Array: Listing where Element: Document {
    static var member: String? { nil }
    var items: [Element] { self }
}

extension AlarmsDocument: Listing {
    static var member: String? { "alarms" }
    var items: [Alarm] { alarms }
}

extension AlarmHistoryDocument: Listing {
    static var member: String? { "events" }
    var items: [Event] { events }
}

extension RelaysDocument: Listing {
    static var member: String? { "relays" }
    var items: [Relay] { relays }
}

/// Selects the items of a list that are printed.
struct ListFilter<Item> {
    var isWanted: (Item) -> Bool = { _ in true }
    /// Gets all items first, and throws if the selection makes no sense for them.
    var check: ([Item]) throws -> Void = { _ in }
}

/// The names that a list is narrowed to.
struct ListNames: ParsableArguments {
    @Argument(help: ArgumentHelp("Only these names. * matches any text. Default: all.", valueName: "name"))
    var patterns: [String] = []

    /// Selects the items whose name matches.
    func matching<Item>(_ name: @escaping (Item) -> String) -> ListFilter<Item> {
        let globs = patterns.map(Glob.init)
        return ListFilter(isWanted: { item in globs.isEmpty || globs.contains { $0.matches(name(item)) } })
    }

    /// As ``matching(_:)``, for a list that has all that exist. It is an error if nothing matches.
    func existing<Item>(_ name: @escaping (Item) -> String) -> ListFilter<Item> {
        var filter = matching(name)
        filter.check = { items in
            let names = items.map(name)
            let complaints = patterns.filter { !names.contains(where: Glob($0).matches) }.map { pattern in
                "nothing matches \"\(cut(pattern, to: 60))\""
                    + (Suggestion.nearest(to: pattern, among: names).map { "; did you mean \($0)?" } ?? "")
            }
            if !complaints.isEmpty, complaints.count == patterns.count {
                throw Failure(.usage, complaints.joined(separator: "; "))
            }
            complaints.forEach(printMessage)
        }
        return filter
    }
}
