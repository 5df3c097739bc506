import APIDocuments
import Catalogue
import GatewaySetup
import HTTPAPI
import GatewayCore
import GatewayStatus
import Model
import Statistics

/// Answers the requests about the meanings of series, retired devices and corrections.
struct CatalogueRoutes: Sendable {
    let history: HistoryStore
    let task: CatalogueTask

    var context: GatewayContext { history.context }

    /// `GET /v1/catalogue`: what each series with a newest value means.
    func meanings(_ request: APIRequest) async throws(APIError) -> APIResponse {
        var parameters = request.parameters
        let catalogue = context.catalogue
        let globs = catalogue.resolvingNames(in: try parameters.globs())
        try parameters.finish()
        var all = await liveSeries(ofDevicesMatching: globs)
        let stored = Set(all.map(\.name.description))
        for reading in await context.retainedReadings(globs) where !stored.contains(reading.series.description) {
            let board = context.board(
                of: reading.series.device, storedBy: LogOwners.Owner(node: context.node, name: context.name))
            all.append(ShownSeries(reading, on: board, from: context.name, catalogue))
        }
        let meanings = ShownSeries.outlined(all).matching(globs).map { series in
            let entry = series.entry
            return MeaningDocument {
                $0.device = series.name.device.rawValue
                $0.metric = entry.metric
                $0.gateway = series.gateway
                $0.kind = entry.meaning.kind.rawValue
                $0.quantity = entry.meaning.quantity
                $0.unit = entry.meaning.unit
                $0.deviceName = catalogue.name(of: series.name.device)
                $0.name = entry.meaning.name
                $0.role = entry.role.rawValue
                $0.longestHold = entry.meaning.longestHold?.inSeconds
                $0.label = entry.label
                $0.flagWords = entry.type == .flag ? entry.states.titles : nil
                $0.rank = series.rank
                $0.isMain = entry.isMain
                $0.isMeter = entry.isMeter
                $0.totalLabel = entry.totalLabel
                guard series.unit.symbol != entry.meaning.unit else { return }
                $0.displayUnit = series.unit.symbol
                $0.displayFactor = series.unit.conversion.factor
            }
        }
        return .json(meanings)
    }

    /// All series with a newest value of the devices in service that have a matching one.
    func liveSeries(ofDevicesMatching globs: [Glob]) async -> [ShownSeries] {
        let context = context
        let catalogue = context.catalogue
        await context.peerValues.refresh()
        let core = await context.core.read { $0 }
        var entries = context.entries(of: core, matching: globs)
        if !globs.isEmpty {
            let devices = Set(entries.map(\.stored.reading.series.device))
            entries = context.entries(of: core, matching: []).filter {
                devices.contains($0.stored.reading.series.device)
            }
        }
        let values = context.newestValues(of: core, among: entries, node: context.node)
        return values.filter { !$0.reading.series.device.isReport }.map { value in
            ShownSeries(
                value.reading, on: context.board(of: value.reading.series.device, storedBy: value.owner),
                from: value.isOfSite ? context.names.name : value.owner.name, catalogue)
        }
    }

    /// All series of a device in their newest units, also those that only the statistics or a predecessor have.
    func allSeries(of device: DeviceID) async -> [ShownSeries] {
        let catalogue = context.catalogue
        var all = await liveSeries(ofDevicesMatching: [Glob(device.rawValue + "/*")]).filter {
            $0.name.device == device
        }
        var metrics = Set(all.map(\.entry.metric))
        for source in [device] + catalogue.retirements.predecessors(of: device) {
            for (stored, _) in await newestReadings(of: source).sorted(by: { $0.time > $1.time }) {
                let metric = (catalogue.retirements.successors(of: stored).first { $0.device == device } ?? stored)
                    .metric
                guard metrics.insert(metric).inserted else { continue }
                let series = Series(device: device, metric: metric, unit: stored.unit)
                all.append(
                    ShownSeries(series, on: nil, meaning: catalogue.meaning(of: series, on: nil).meaning, type: .number)
                )
            }
        }
        return all
    }
}
