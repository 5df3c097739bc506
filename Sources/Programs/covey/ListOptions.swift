import ArgumentParser
import Console
import ControlClient
import Devices
import Model
import Settings

/// The options of all commands that print a list.
struct ListOptions: ParsableArguments {
    enum Format: String, CaseIterable, ExpressibleByArgument {
        case table, json, jsonl, csv
    }

    @OptionGroup var daemon: DaemonOptions

    @Flag(help: "The same as --format json.")
    var json = false

    @Option(name: .customLong("format"), help: "jsonl has one object per line. Default: table.")
    private var givenFormat: Format?

    var format: Format { json ? .json : givenFormat ?? .table }

    func validate() throws {
        if json, let givenFormat, givenFormat != .json { throw ValidationError("use --json or --format, not both") }
    }

    /// Fetches a list and prints it.
    ///
    /// - Parameters:
    ///   - member: The member that has the list, if the document is an object. `json` prints the whole object.
    ///   - select: Returns the elements to print.
    ///   - text: Returns the lines for people, from the elements and the whole document.
    func print(
        _ path: String, member: String? = nil, select: ([JSONValue]) throws -> [JSONValue] = { $0 },
        text: ([JSONValue], JSONValue) -> [String]
    ) throws {
        Progress.begin("waiting for the daemon")
        let bytes = try daemon.client.get(path)
        Progress.end()
        guard let document = JSONValue(bytes) else {
            throw Failure(.noDaemon, "the program at this socket is not a covey daemon")
        }
        RuleOptions.remarkIfUninvolved(document)
        let all = (member.map { document[$0] } ?? document)?.elements ?? []
        let elements = try select(all)
        let output = Output()
        switch format {
        case .table: for line in text(elements, document) { try output.line(line) }
        case .json where elements.count == all.count: try output.write(bytes + [0x0A])
        case .json:
            let members = document.members.map {
                $0.name == member ? .init(name: $0.name, value: .array(elements)) : $0
            }
            try output.write((member == nil ? JSONValue.array(elements) : .object(members)).payload + [0x0A])
        case .jsonl: for element in elements { try output.write(element.payload + [0x0A]) }
        case .csv: for record in Self.csv(of: elements) { try output.record(record) }
        }
        try output.flush()
    }

    /// Prints one of the daemon's arrays, as a table unless another format is chosen.
    func print(
        _ path: String, empty: String, select: ([JSONValue]) throws -> [JSONValue] = { $0 },
        table: ([JSONValue]) -> Table
    ) throws {
        try print(path, select: select) { elements, _ in
            if elements.isEmpty { printMessage(empty) }
            return elements.isEmpty ? [] : table(elements).lines(.current)
        }
    }

    /// Tells people that a list does not cover the other gateways, if there are any.
    func remarkOnScope(_ text: String) {
        guard format == .table, (try? daemon.client.document("/v1/peers"))?.elements.isEmpty == false else { return }
        printMessage(text)
    }

    /// A column for each member. Objects and arrays stay JSON.
    private static func csv(of elements: [JSONValue]) -> [String] {
        var seen: Set<String> = []
        let names = elements.flatMap(\.members).map(\.name).filter { seen.insert($0).inserted }
        func field(_ value: JSONValue?) -> String {
            switch value {
            case nil, .null: ""
            case .text(let text): ReadingRow.escapedForSpreadsheet(text)
            case let other?: String(decoding: other.payload, as: UTF8.self)
            }
        }
        let rows = elements.map { element in names.map { field(element[$0]) } }
        return (names.isEmpty ? [] : [names] + rows).map { $0.map(ReadingRow.quotedForCSV).joined(separator: ",") }
    }
}

/// The names that a list is narrowed to.
struct ListNames: ParsableArguments {
    @Argument(help: ArgumentHelp("Only these names. * matches any text. Default: all.", valueName: "name"))
    var patterns: [String] = []

    /// The elements whose `member` matches.
    func matching(_ elements: [JSONValue], by member: String) -> [JSONValue] {
        let globs = patterns.map(Glob.init)
        return elements.filter { element in globs.isEmpty || globs.contains { $0.matches(element.text(member)) } }
    }

    /// As ``matching(_:by:)``, for a list that has all that exist. Throws if nothing matches.
    func existing(in elements: [JSONValue], by member: String) throws -> [JSONValue] {
        let names = elements.map { $0.text(member) }
        let complaints = patterns.filter { !names.contains(where: Glob($0).matches) }.map { pattern in
            "nothing matches \"\(cut(pattern, to: 60))\""
                + (Suggestion.nearest(to: pattern, among: names).map { "; did you mean \($0)?" } ?? "")
        }
        let found = matching(elements, by: member)
        if found.isEmpty, !complaints.isEmpty { throw Failure(.usage, complaints.joined(separator: "; ")) }
        complaints.forEach(printMessage)
        return found
    }
}
