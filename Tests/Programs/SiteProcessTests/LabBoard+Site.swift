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
        var views: [[String]] = []
        var site = JSONValue.null
        try await until("\(map(\.name)) agree, and not \(views)", every: .milliseconds(250)) {
            views = []
            for board in self {
                site = try await board.document("/v1/site")
                let alive =
                    site["gateways"]?.elements.filter { $0.text("state") == "alive" }.map { $0.text("name") } ?? []
                guard allSatisfy({ alive.contains($0.name) }) else { return false }
                let holders = [site["address_holders"]] + (site["duties"]?.elements ?? []).map { $0["holders"] }
                views.append(holders.map { ($0?.elements ?? []).map(\.plain).joined(separator: "+") })
            }
            return Set(views).count == 1 && views[0].allSatisfy(map(\.name).contains)
        }
        return site
    }
}
