import Environment
import GatewaySetup
import GatewayStatus
import Catalogue
import APIDocuments
import HTTPAPI
import Model

/// The features that answer the HTTP API. `GatewayBackend+Routes.swift` has the table of its routes.
struct GatewayBackend: Sendable {
    let source: StatusSource
    let values: LatestValues
    let catalogue: CatalogueRoutes
    let limits: LimitRoutes
    let uploadService: UploadService
    let web: WebRoutes
    let setup: SetupRoutes
    let tails: TailHub
    let feed: EventFeed
    let reload: @Sendable (APIRequest) async throws -> APIResponse

    var context: GatewayContext { source.context }

    func status(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        return .json(await source.snapshot().document(isForOwner: request.isFromOwner))
    }

    /// A failed gateway is a 503, so that load balancers notice it.
    func health(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        let (health, reasons) = await source.snapshot().verdict
        return .json(HealthDocument(health, reasons: reasons), status: health == .failed ? 503 : 200)
    }

    func metrics(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        return .metrics(try await source.metrics())
    }

    /// The client's role, and the gateway's time, from which a page computes ages.
    func session(_ request: APIRequest) throws -> APIResponse {
        try request.parameters.finish()
        return .json(
            SessionDocument {
                $0.role = request.role >= .control ? .control : .read
                if let isValid = request.isTokenValid { $0.token = isValid ? .valid : .wrong }
                $0.name = request.author
                $0.now = context.clock.timestamp.wall
            })
    }

    // MARK: Readings

    func latest(_ request: APIRequest) async throws -> APIResponse {
        let (history, globs) = try request.read {
            (try $0.integer("history", in: 0...Int64(Limits.historyValues)) ?? 0, try $0.globs())
        }
        return .ok(try await values.latest(globs, history: Int(history)))
    }

    func query(_ request: APIRequest) async throws -> APIResponse {
        let wantsCSV = request.field(QueryCSV.requestField.name) == QueryCSV.requestField.value
        let query = try request.read { try QueryRequest(&$0) }
        return .lines(try await source.history.query(query, csv: wantsCSV ? QueryCSV() : nil))
    }

    func series(_ request: APIRequest) async throws -> APIResponse {
        .lines(try await source.history.query(request.read { try QueryRequest(chart: &$0) }))
    }

    func tail(_ request: APIRequest) throws -> APIResponse {
        let globs = try context.catalogue.resolvingNames(in: request.read { try $0.globs() })
        return .liveLines(try tails.follow(globs, feed: PeerTails(context: context, globs: globs).run))
    }

    func events(_ request: APIRequest) throws -> APIResponse {
        let detail: EventFeed.Detail =
            try request.read { $0.text("latest") }.map { $0 == "changes" ? .changes : .latest } ?? .status
        let id = request.field("last-event-id").flatMap { UInt64($0) }
        return .events(try feed.follow(after: id, detail: detail), mayCompress: detail == .changes)
    }

    // MARK: Orders

    var cluster: ClusterService {
        get throws(APIError) {
            if let cluster = source.cluster { return cluster }
            throw APIError(
                .conflict, "this gateway is in no cluster", hint: "[cluster] in the configuration puts it in one")
        }
    }

    func join(_ request: APIRequest) async throws -> APIResponse {
        let addresses = try request.read { try $0.texts("address", limit: $0.limits.names) }
        guard !addresses.isEmpty else {
            throw APIError(.badRequest, "address= must be HOST:PORT of a gateway in the cluster")
        }
        return .ok(try await cluster.join(addresses))
    }

    func forget(_ request: APIRequest) async throws -> APIResponse {
        guard let node = try request.read({ $0.text("node") }), !node.isEmpty else {
            throw APIError(.badRequest, "node= names the gateway, or begins its node id")
        }
        return .ok(try await cluster.forget(node))
    }

    func rotateKey(_ request: APIRequest) async throws -> APIResponse {
        let names = try request.read { try $0.texts("without", limit: $0.limits.names) }
        return .ok(try await cluster.rotateKey(without: names))
    }

    func resend(_ request: APIRequest) throws -> APIResponse {
        .ok(try uploadService.resend(request.read { try ResendOrder(&$0) }))
    }
}
