import SavedFiles
import Environment
import GatewayStatus
import Catalogue
import APIDocuments
import ControlAPI
import Model

/// Passes each request of the control API to its feature.
struct GatewayBackend: ControlBackend {
    let source: StatusSource
    let values: LatestValues
    let catalogue: CatalogueRoutes
    let limits: LimitRoutes
    let uploadService: UploadService
    let web: WebRoutes
    let tails: TailHub
    let feed: EventFeed

    var context: GatewayContext { source.context }

    func status(isForOwner: Bool) async throws -> [UInt8] {
        await source.snapshot().document(isForOwner: isForOwner).json
    }

    func uploads() async throws -> [UInt8] { await source.snapshot().uploadDocuments.json }

    func peers() async throws -> [UInt8] {
        await context.core.read { $0 }.peerDocuments(now: context.clock.now).json
    }

    func health() async throws -> HealthDocument {
        let (health, reasons) = await source.snapshot().verdict
        return HealthDocument(health, reasons: reasons)
    }

    func ring() async throws -> [UInt8] { try await source.ring() }

    func metrics() async throws -> [UInt8] { try await source.metrics() }

    func devices() async -> [UInt8] { await source.deviceDocuments() }

    func latest(_ globs: [Glob], history: Int) async throws -> [UInt8] {
        try await values.latest(globs, history: history)
    }

    func query(_ request: QueryRequest) async throws -> LineStream { try await source.history.query(request) }

    func respond(to request: ResourceRequest) async throws(ControlError) -> ResourceResponse {
        let revision = source.files.revision
        let response = try await route(request)
        // A command is saved before it is sent, and its refusal has the status 200 too.
        guard request.method != "GET", request.path != ["command"],
            case .document(200, let fields, let json) = response,
            let notice = await source.files.unsavedNotice(after: revision)
        else { return response }
        let unsaved = UnsavedNotice(notice)
        return .document(status: 200, fields: fields + [unsaved.field], json: unsaved.added(to: json))
    }

    private func route(_ request: ResourceRequest) async throws(ControlError) -> ResourceResponse {
        switch request.path[0] {
        case "messages": try await messages(request)
        case "devices": try await devices(request)
        case "gateways": try await gateways(request)
        case "catalogue": try await catalogue.meanings(request)
        case "retired": try await catalogue.retirement(request)
        case "corrections": try await catalogue.corrections(request)
        case "chart": try await ChartRoutes(history: source.history, catalogueRoutes: catalogue).chart(request)
        case "report":
            try await ReportRoutes(
                history: source.history, catalogueRoutes: catalogue, acknowledgements: source.control.acknowledgements
            ).report(request)
        case "rules": try await limits.rules(request)
        case "page": try await web.pageSettings(request)
        case "web": try await web.access(request)
        case "site": try await source.site.respond(to: request)
        case "state", "command": try await source.control.respond(to: request)
        default: try await source.rules.respond(to: request)
        }
    }

    func perform(_ order: ControlCommand) async throws -> [UInt8] {
        let revision = source.files.revision
        let json =
            switch order {
            case .leave: try await cluster.leave()
            case .forget(let node): try await cluster.forget(node)
            case .rotateKey(let without): try await cluster.rotateKey(without: without)
            case .abortKey: try await cluster.abortKey()
            case .join(let addresses): try await cluster.join(addresses)
            case .repairRing: try await source.history.repairRing()
            case .resend(let order): try uploadService.resend(order)
            }
        return await source.files.unsavedNotice(after: revision).map { UnsavedNotice($0).added(to: json) } ?? json
    }

    private var cluster: ClusterService {
        get throws(ControlError) {
            if let cluster = source.cluster { return cluster }
            throw ControlError(
                .conflict, "this gateway is in no cluster", hint: "[cluster] in the configuration puts it in one")
        }
    }

    func events(after id: UInt64?, detail: EventFeed.Detail) throws(ControlError) -> LineStream {
        try feed.follow(after: id, detail: detail)
    }

    func tail(_ globs: [Glob]) async throws -> LineStream {
        try tails.follow(context.catalogue.resolvingNames(in: globs))
    }
}
