import Model
import TestKit

extension [LabBoard] {
    /// Sets up the first board, and lets the others join it, with the commands of the guide.
    func setUpSite(named name: String, file: String) async throws {
        let first = self[0]
        try await first.run("init", "--site", file, "--output", first.configuration)
        try await first.startGateway()
        try await first.run("site", "apply", file)
        for board in dropFirst() {
            try await board.run("init", "--join", first.invitation(), "--output", board.configuration)
            try await board.startGateway()
            try await until("\(board.name) has the site file") {
                try await board.document("/v1/site").text("name") == name
            }
        }
        for board in self { try await board.setUpAddress() }
        try await waitForRest()
    }

    /// Waits until the boards see each other, and agree on one of them for the address and for each duty.
    ///
    /// - Returns: The last answer to `/v1/site`.
    @discardableResult
    func waitForRest() async throws -> JSONValue {
        // What each board has as the holders of the address, and of each duty that it knows.
        var views: [String: Set<String>] = [:]
        var site = JSONValue.null
        try await until("\(map(\.name)) agree, and not \(views)", every: .milliseconds(250)) {
            views = [:]
            for board in self {
                site = try await board.document("/v1/site")
                let alive =
                    site["gateways"]?.elements.filter { $0.text("state") == "alive" }.map { $0.text("name") } ?? []
                guard allSatisfy({ alive.contains($0.name) }) else { return false }
                let duties = (site["duties"]?.elements ?? []).map { ($0.text("name"), $0["holders"]) }
                for (name, holders) in [("address", site["address_holders"])] + duties {
                    views[name, default: []].insert((holders?.elements ?? []).map(\.plain).joined(separator: "+"))
                }
            }
            return views.values.allSatisfy { $0.count == 1 && $0.isSubset(of: map(\.name)) }
        }
        return site
    }
}
