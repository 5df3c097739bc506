import APIDocuments
import Console
import Model

/// The tables of `devices`, `uploads`, `peers` and `latest`.
enum ListText {
    /// The column `PROCESSED BY` appears only if another gateway processes messages of a device.
    static func devices(_ devices: [DeviceDocument], now: UnixTime) -> Table {
        let hasOwners = devices.contains { $0.takenBy != nil }
        var table = Table(
            [
                .names("DEVICE", least: 16), .left("DRIVER", least: 6, isOptional: true), .left("STATE"),
                .right("SEEN"), .right("READINGS"), .right("REJECTED", isOptional: true),
                .right("DROPPED", isOptional: true),
            ] + (hasOwners ? [.left("PROCESSED BY", isOptional: true)] : []))
        for device in devices {
            var row = [
                Cell(device.id), Cell(device.driver), Cell(state: device.state), Cell(time(device.lastReading, now)),
                Cell(count: device.stored), Cell(count: device.rejected.total, isLoss: true),
                Cell(count: device.dropped.total, isLoss: true),
            ]
            if hasOwners { row.append(Cell(device.takenBy ?? "")) }
            table.rows.append(row)
            table.note(device.lastError)
        }
        return table
    }

    /// The column `LAG` appears only if the daemon reports a lag.
    ///
    /// - Parameter isDetailed: Adds the bytes and the refused series.
    static func uploads(_ uploads: [UploadDocument], indent: Int = 0, isDetailed: Bool = false) -> Table {
        let hasBytes = isDetailed && uploads.contains { $0.bytes != nil }
        let hasLag = uploads.contains { $0.freshLag != nil }
        var table = Table(
            [.left("UPLOAD", least: 12), .left("STATE"), .right("PENDING"), .right("BACK-FILL")]
                + (hasLag ? [.right("LAG", isOptional: true)] : [])
                + [.right("RETRY IN", isOptional: true), .right("REFUSED", isOptional: true)]
                + (hasBytes ? [.right("BYTES", isOptional: true), .right("A MONTH", isOptional: true)] : []),
            indent: indent)
        for upload in uploads {
            var row = [
                Cell(upload.name), Cell(state: upload.state), Cell(count: upload.pending), Cell(count: upload.backFill),
            ]
            if hasLag { row.append(Cell(duration(upload.freshLag))) }
            // The list also has readings of peers that this gateway has sent, which the count lacks.
            let refused = max(upload.refused, upload.refusals.reduce(0) { $0 &+ $1.count })
            row += [Cell(duration(upload.retryIn)), Cell(count: refused, isLoss: true)]
            if hasBytes { row += [Cell(size(upload.bytes)), Cell(size(upload.bytesPerMonth))] }
            table.rows.append(row)
            relayed(upload, &table)
            if isDetailed { refusals(upload, &table) }
        }
        return table
    }

    private static func size(_ bytes: Int?) -> String { bytes.map { ByteCount(Int64($0)).decimalText } ?? "–" }

    private static func refusals(_ upload: UploadDocument, _ table: inout Table) {
        for group in upload.refusals {
            let series = group.device.map { "\($0)/\(group.metric ?? "")" } ?? "several series"
            table.note(
                "refused: \(group.count) of \(series), \(LocalTime(group.first).full) to \(LocalTime(group.last).full)")
            table.note(group.reason, .dim)
        }
        if upload.resent > 0 { table.note("\(upload.resent) of the refused readings have arrived since", .dim) }
        if let resend = upload.resend, resend.state == .running {
            table.note("sending again: \(resend.sent) readings so far", .dim)
            table.note(resend.obstacle)
        }
    }

    /// Notes why nothing is sent, and which logs are uploaded for or by other gateways. The reason includes the last
    /// error.
    private static func relayed(_ upload: UploadDocument, _ table: inout Table) {
        table.note(upload.reason ?? upload.lastError)
        for log in upload.relayed.prefix(maxRelayed) {
            table.note("for \(gateway(of: log)): \(log.pending) readings of log \(log.log)", .dim)
        }
        for log in upload.relayedBy.prefix(maxRelayed) {
            table.note("by \(gateway(of: log)): log \(log.log) of this gateway", .dim)
        }
    }

    /// Limit for the logs of each kind that are listed below an upload.
    private static let maxRelayed = 4

    private static func gateway(of log: UploadDocument.RelayedLog) -> String {
        log.gateway.isEmpty ? String(log.node.prefix(8)) : log.gateway
    }

    static func peers(_ peers: [PeerDocument], indent: Int = 0) -> Table {
        var table = Table(
            [
                .left("PEER", least: 8), .left("STATE"), .right("SINCE"), .right("HELD"), .right("PENDING"),
                .left("ADDRESS", least: 12), .left("NODE", least: 8),
            ],
            indent: indent)
        for peer in peers {
            table.rows.append([
                Cell(peer.name), Cell(state: peer.state.rawValue), Cell(duration(Double(peer.since))),
                Cell(count: peer.held), Cell(count: peer.pending), Cell(peer.address), Cell(peer.node),
            ])
        }
        return table
    }

    /// The column `QUALITY` appears only if a quality is not good, `GATEWAY` only if there are several gateways.
    static func latest(_ readings: [JSONValue], now: UnixTime, labels: StateLabels? = nil) -> Table {
        let rows = readings.compactMap { json in ReadingRow(json).map { ($0, json["history"]?.elements ?? []) } }
        let isAllGood = rows.allSatisfy { $0.0.quality == "good" }
        let hasOneGateway = Set(rows.map(\.0.node)).count <= 1
        var table = Table(
            (hasOneGateway ? [] : [.left("GATEWAY", least: 6)]) + [
                .names("DEVICE", least: 10), .names("METRIC", least: 10), .left("VALUE", least: 8),
                .left("TREND", least: 8, isOptional: true), .right("TIME"),
            ] + (isAllGood ? [] : [.left("QUALITY", least: 7)]))
        for (row, history) in rows {
            let quality = Cell(row.quality, row.quality == "good" ? .dim : .warning)
            table.rows.append(
                (hasOneGateway ? [] : [Cell(row.gatewayText)]) + [
                    Cell(row.device), Cell(row.metric), Cell(row.valueText(labels)),
                    Cell(trend(row.value, history), keepsEnd: true), Cell(LocalTime.ago(row.time, now: now)),
                ] + (isAllGood ? [] : [quality]))
        }
        return table
    }

    /// Numbers are drawn between their lowest and highest value, flags between off and on. Texts have no trend.
    private static func trend(_ value: JSONValue, _ history: [JSONValue]) -> String {
        switch value {
        case .number: Sparkline.text(history.compactMap(\.double))
        case .flag: Sparkline.text(history.compactMap(\.double), in: 0...1)
        default: ""
        }
    }

    static func duration(_ seconds: Double?) -> String {
        seconds.flatMap { abs($0) < 1e9 ? Duration.seconds($0).text : nil } ?? "–"
    }

    static func time(_ time: UnixTime?, _ now: UnixTime) -> String { time.map { LocalTime.ago($0, now: now) } ?? "–" }
}
