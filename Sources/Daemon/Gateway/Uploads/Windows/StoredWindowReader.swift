import GatewaySetup
import HTTPAPI
import GatewayCore
import Model
import RingLog
import Statistics

/// Reads the windows that any gateway has stored for uploads, in the order of their starts.
struct StoredWindowReader {
    /// With more devices it reads the windows of all, as a question to a peer has room for few patterns.
    static let deviceLimit = 16

    let query: QueryReadings
    private let history: HistoryStore
    private var page: ArraySlice<QueryReading> = []
    private var owners: LogOwners?

    /// - Parameter devices: Empty for all.
    init(_ times: Range<UnixTime>, of devices: Set<DeviceID>, history: HistoryStore) throws(APIError) {
        let names = (1...Self.deviceLimit).contains(devices.count) ? devices.map(\.rawValue) : ["*"]
        let request = QueryRequest(
            globs: names.map { Glob($0 + "/(window) *") }, since: times.lowerBound, until: times.upperBound)
        query = try QueryReadings(history: history, request: request, nodes: nil)
        self.history = history
    }

    /// - Parameter start: Later than that of the previous call.
    mutating func windows(at start: UnixTime) async throws -> StoredWindows {
        var windows = StoredWindows()
        while let entry = try await peek(), entry.reading.time <= start {
            page.removeFirst()
            guard entry.reading.time == start, let owner = owners?[entry] else { continue }
            let stored = entry.reading.stored
            let board = history.context.board(of: stored.reading.series.device, storedBy: owner)
            windows.add(stored, board: board, gateway: owner.name)
        }
        return windows
    }

    private mutating func peek() async throws -> QueryReading? {
        while page.isEmpty, let next = try await query.next() {
            page = next.readings[...]
            owners = await history.context.clockAndOwners.owners
        }
        return page.first
    }
}
