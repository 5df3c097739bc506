import APIDocuments
import Catalogue
import ControlAPI
import GatewayControl
import GatewayCore
import GatewayRuntime
import GatewayStatus
import GatewayTasks
import Model

extension GatewayBackend {
    /// `GET /v1/catalogue`: what each series with a newest value means.
    func catalogue(_ request: ResourceRequest) async throws(ControlError) -> ResourceResponse {
        guard request.method == "GET" else { return .methodNotAllowed("GET, HEAD") }
        var parameters = request.parameters
        let context = parts.context
        let catalogue = context.catalogue
        let globs = catalogue.resolvingNames(in: try parameters.globs())
        try parameters.finish()
        await context.peerValues.refresh()
        let core = await parts.gateway.read { $0 }
        let entries = context.entries(of: core, matching: globs)
        let values = context.newestValues(of: core, among: entries, node: parts.node)
        let meanings = values.filter { !$0.reading.series.device.isReport }.map { value in
            let series = value.reading.series
            let isNumber = if case .number = value.reading.value { true } else { false }
            let board = context.board(of: series.device, storedBy: value.owner)
            let meaning = catalogue.meaning(of: series, on: board, isNumber: isNumber).meaning
            return MeaningDocument {
                $0.device = series.device.rawValue
                $0.metric = series.metric
                $0.gateway = value.isOfSite ? context.names.name : value.owner.name
                $0.kind = meaning.kind.rawValue
                $0.quantity = meaning.quantity
                $0.unit = meaning.unit
                $0.deviceName = catalogue.name(of: series.device)
                $0.name = meaning.name
                $0.role = meaning.role.rawValue
                $0.longestHold = meaning.longestHold?.inSeconds
            }
        }
        return .json(meanings)
    }
}
