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
        let core = await parts.gateway.read { $0 }
        let entries = [core.latest, core.copiedLatest].flatMap { $0.entries(matching: globs, values: 0) }
        let values = context.newestValues(of: core, among: entries, node: parts.node)
        return .json { json in
            json.array { json in
                for value in values where !value.reading.series.device.isReport {
                    let series = value.reading.series
                    let isNumber = if case .number = value.reading.value { true } else { false }
                    let board = context.board(of: series.device, storedBy: value.owner)
                    let meaning = catalogue.meaning(of: series, on: board, isNumber: isNumber).meaning
                    json.object { json in
                        json.member("device", series.device.rawValue)
                        json.member("metric", series.metric)
                        json.member("gateway", value.isOfSite ? context.names.name : value.owner.name)
                        json.member("kind", meaning.kind.rawValue)
                        json.member("quantity", meaning.quantity)
                        json.member("unit", meaning.unit)
                        json.member("device_name", catalogue.name(of: series.device))
                        json.member("name", meaning.name)
                        json.member("role", meaning.role.rawValue)
                        json.member("max_hold_s", number: meaning.longestHold?.inSeconds)
                    }
                }
            }
        }
    }
}
