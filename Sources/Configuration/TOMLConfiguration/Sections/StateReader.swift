/// Reads one `[[state]]`.
struct StateReader {
    private let reader: TableReader

    init(_ table: TOMLTable, findings: Findings, folder: String) {
        reader = TableReader(
            table, title: RootReader.title("state", of: table, by: "name"), findings: findings, folder: folder)
    }

    /// `nil` if the name is missing or invalid.
    func read(gateway: String, isClustered: Bool) -> StateConfiguration? {
        let name = reader.required("name", example: "name = \"setpoints\"", Names.plain)
        let model = reader.choice("model", default: StateConfiguration.Consistency.eventual)
        let store = reader.choice("store", default: StateConfiguration.Store.disk)
        let voters = reader.value("voters") { (item) throws(InvalidValue) in
            let names = try Names.list(item, limit: Bounds.voters, Names.topicLevel)
            guard model == .linearizable else {
                throw InvalidValue(
                    "has no meaning with model = \"\(model.rawValue)\"", suggestion: "model = \"linearizable\"")
            }
            guard isClustered || names == [gateway] else {
                throw InvalidValue("names other gateways, but there is no [cluster]")
            }
            return names
        }
        reader.finish(hints: ["consistency": "did you mean `model`?", "storage": "did you mean `store`?"])
        guard let name else { return nil }
        if name.value == StateConfiguration.claimsBucket, model != .linearizable || store != .disk {
            reader.findings.fault(
                at: name.position, "the bucket \"commands\" holds the claims of device commands",
                suggestion: "model = \"linearizable\" and store = \"disk\", or another name")
        }
        return StateConfiguration(name: name.value, model: model, store: store, voters: voters?.value ?? [])
    }
}
