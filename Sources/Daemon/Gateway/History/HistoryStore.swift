import Catalogue
import GatewaySetup
import GatewayStatus
import Logging
import APIDocuments
import HTTPAPI
import Environment
import GatewayCore
import History
import Model
import Posix

/// The stored readings with their index and hourly statistics, and the queries that run on them.
final class HistoryStore: Sendable {
    let context: GatewayContext
    let disk: FileDisk
    let index: HistoryIndex
    let hours: SharedHours
    let threads: StorageThreads
    let queries: RunningQueries

    init(
        context: GatewayContext, storage: Storage, hours: SharedHours, threads: StorageThreads, queries: RunningQueries
    ) {
        self.context = context
        disk = storage.disk
        index = storage.history
        self.hours = hours
        self.threads = threads
        self.queries = queries
    }

    var core: GatewayActor { context.core }
    var clock: any Environment.Clock { context.clock }

    /// Runs `body` on a thread that may block on the disk.
    func onReader<Result: Sendable>(_ body: @escaping @Sendable (any Disk) -> Result) async -> Result {
        await Task(executorPreference: threads.reader) { [disk] in body(disk) }.value
    }

    /// Begins to read the whole ring, or returns the progress if that is under way.
    func repairRing() async throws -> [UInt8] {
        let (refusal, isUnderWay) = await context.core.read {
            ($0.repairRefusal, $0.maintenance.repair?.isUnderWay ?? false)
        }
        if let refusal { throw APIError(.unavailable, refusal, hint: "covey status says more") }
        await context.core.handle(.repair)
        if !isUnderWay { context.logger.notice("ring repair started") }
        return await context.core.read { RepairDocument(core: $0) }.json
    }

    /// - Parameter csv: `nil` if the client wants only JSON.
    func query(_ request: QueryRequest, csv: QueryCSV? = nil) async throws -> LineStream {
        var request = request
        request.globs = context.catalogue.resolvingNames(in: request.globs)
        let nodes = try await nodes(named: request.gateways)
        guard let windows = request.windows else {
            let readings = try QueryReadings(history: self, request: request, nodes: nodes)
            let pages = QueryPages(readings, csv: csv, history: self)
            return LineStream { try await pages.next() }
        }
        let pages = try WindowPages(windows, of: request, nodes: nodes, csv: csv, history: self)
        return LineStream { try await pages.next() }
    }

    /// The node ids of these gateways; `nil` if there are no names, or if one is the site's.
    private func nodes(named names: [String]) async throws(APIError) -> Set<NodeID>? {
        guard !names.isEmpty, !names.contains(where: { $0 == context.names.name }) else { return nil }
        let owners = await context.clockAndOwners.owners
        let known = owners.all + owners.forgotten
        var nodes: Set<NodeID> = []
        for name in names {
            var found = known.filter { $0.name == name }
            if found.isEmpty, name.utf8.count >= 4 {
                found = known.filter { $0.node.description.hasPrefix(name.lowercased()) }
            }
            guard !found.isEmpty else {
                throw APIError(
                    .notFound, "no gateway of the cluster is called that", hint: "covey peers shows their names")
            }
            nodes.formUnion(found.map(\.node))
        }
        return nodes
    }
}
