import Console
import Model

/// The tables of `devices`, `uploads`, `peers` and `latest`.
enum ListText {
    /// The column `PROCESSED BY` appears only if another gateway processes messages of a device.
    static func devices(_ devices: [JSONValue], now: UnixTime) -> Table {
        let hasOwners = devices.contains { $0["taken_by"]?.string != nil }
        var table = Table(
            [
                .left("DEVICE", least: 16), .left("DRIVER", least: 6, isOptional: true), .left("STATE"),
                .right("SEEN"), .right("READINGS"), .right("REJECTED", isOptional: true),
                .right("DROPPED", isOptional: true),
            ] + (hasOwners ? [.left("PROCESSED BY", isOptional: true)] : []))
        for device in devices {
            var row = [
                Cell(plain(device["id"])), Cell(plain(device["driver"])), Cell(state: plain(device["state"])),
                Cell(time(device["last_t"] ?? device["last_seen"], now)),
                Cell(count: total(device["readings"] ?? device["stored"])),
                Cell(count: total(device["rejected"]), isLoss: true),
                Cell(count: total(device["dropped"]), isLoss: true),
            ]
            if hasOwners { row.append(Cell(device["taken_by"]?.string ?? "")) }
            table.rows.append(row)
            table.note(device["last_error"]?.string)
        }
        return table
    }

    /// The column `LAG` appears only if the daemon reports a lag.
    ///
    /// - Parameter isDetailed: Adds the bytes and the refused series.
    static func uploads(_ uploads: [JSONValue], indent: Int = 0, isDetailed: Bool = false) -> Table {
        let hasBytes = isDetailed && uploads.contains { $0["bytes"]?.integer != nil }
        let hasLag = uploads.contains { $0["fresh_lag_s"]?.double != nil }
        var table = Table(
            [.left("UPLOAD", least: 12), .left("STATE"), .right("PENDING"), .right("BACK-FILL")]
                + (hasLag ? [.right("LAG", isOptional: true)] : [])
                + [.right("RETRY IN", isOptional: true), .right("REFUSED", isOptional: true)]
                + (hasBytes ? [.right("BYTES", isOptional: true), .right("A MONTH", isOptional: true)] : []),
            indent: indent)
        for upload in uploads {
            table.rows.append(
                [
                    Cell(plain(upload["name"])), Cell(state: plain(upload["state"])),
                    Cell(count: total(upload["pending"])), Cell(count: total(upload["back_fill"])),
                ] + (hasLag ? [Cell(duration(upload["fresh_lag_s"]))] : [])
                    + [
                        Cell(duration(upload["retry_in_s"])), Cell(count: refused(upload), isLoss: true),
                    ]
                    + (hasBytes ? [Cell(sizeText(upload["bytes"])), Cell(sizeText(upload["bytes_per_month"]))] : []))
            relayed(upload, &table)
            if isDetailed { refusals(upload, &table) }
        }
        return table
    }

    /// The list also has readings of peers that this gateway has sent, which the count lacks.
    private static func refused(_ upload: JSONValue) -> Int64? {
        let listed = (upload["refusals"]?.elements ?? []).reduce(0) { $0 &+ ($1["count"]?.integer ?? 0) }
        return total(upload["refused"]).map { max($0, listed) }
    }

    private static func sizeText(_ bytes: JSONValue?) -> String {
        bytes?.integer.map { ByteCount($0).decimalText } ?? "–"
    }

    private static func refusals(_ upload: JSONValue, _ table: inout Table) {
        for group in upload["refusals"]?.elements ?? [] {
            let series = group["device"]?.string.map { "\($0)/\(plain(group["metric"]))" } ?? "several series"
            let times = ["first_t", "last_t"].map { LocalTime(UnixTime(group[$0]?.integer ?? 0)).full }
            table.note("refused: \(plain(group["count"])) of \(series), \(times[0]) to \(times[1])")
            table.note(group["reason"]?.string, .dim)
        }
        if let resent = upload["resent"]?.integer, resent > 0 {
            table.note("\(resent) of the refused readings have arrived since", .dim)
        }
        if let resend = upload["resend"], resend["state"]?.string == "running" {
            table.note("sending again: \(plain(resend["sent"])) readings so far", .dim)
            table.note(resend["last_error"]?.string)
        }
    }

    /// Notes why nothing is sent, and which logs are uploaded for or by other gateways. The reason includes the last
    /// error.
    private static func relayed(_ upload: JSONValue, _ table: inout Table) {
        table.note(upload["reason"]?.string ?? upload["last_error"]?.string)
        for entry in (upload["relayed"]?.elements ?? []).prefix(maxRelayed) {
            let text = "for \(name(entry)): \(plain(entry["pending"])) readings of log \(plain(entry["log"]))"
            table.note(text, .dim)
        }
        for entry in (upload["relayed_by"]?.elements ?? []).prefix(maxRelayed) {
            table.note("by \(name(entry)): log \(plain(entry["log"])) of this gateway", .dim)
        }
    }

    /// Limit for the logs of each kind that are listed below an upload.
    private static let maxRelayed = 4

    private static func name(_ gateway: JSONValue) -> String {
        let name = plain(gateway["gateway"])
        return name.isEmpty ? String(plain(gateway["node"]).prefix(8)) : name
    }

    static func peers(_ peers: [JSONValue], indent: Int = 0) -> Table {
        var table = Table(
            [
                .left("PEER", least: 8), .left("STATE"), .right("SINCE"), .right("HELD"), .right("PENDING"),
                .left("ADDRESS", least: 12), .left("NODE", least: 8),
            ],
            indent: indent)
        for peer in peers {
            table.rows.append([
                Cell(plain(peer["name"])), Cell(state: plain(peer["state"])), Cell(duration(peer["since_s"])),
                Cell(count: peer["held"]?.integer), Cell(count: peer["pending"]?.integer), Cell(plain(peer["address"])),
                Cell(plain(peer["node"])),
            ])
        }
        return table
    }

    /// The column `QUALITY` appears only if a quality is not good, `GATEWAY` only if there are several gateways.
    static func latest(_ readings: [JSONValue], now: UnixTime) -> Table {
        let rows = readings.compactMap { json in ReadingRow(json).map { ($0, json["history"]?.elements ?? []) } }
        let isAllGood = rows.allSatisfy { $0.0.quality == "good" }
        let hasOneGateway = Set(rows.map(\.0.node)).count <= 1
        var table = Table(
            (hasOneGateway ? [] : [.left("GATEWAY", least: 6)]) + [
                .left("DEVICE", least: 10), .left("METRIC", least: 10), .left("VALUE", least: 8),
                .left("TREND", least: 8, isOptional: true), .right("TIME"),
            ] + (isAllGood ? [] : [.left("QUALITY", least: 7)]))
        for (row, history) in rows {
            let quality = Cell(row.quality, row.quality == "good" ? .dim : .warning)
            table.rows.append(
                (hasOneGateway ? [] : [Cell(row.gatewayText)]) + [
                    Cell(row.device), Cell(row.metric), Cell(row.valueText),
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

    private static func plain(_ value: JSONValue?) -> String { value?.plain ?? "–" }

    private static func duration(_ seconds: JSONValue?) -> String {
        seconds?.double.flatMap { abs($0) < 1e9 ? Duration.seconds($0).text : nil } ?? "–"
    }

    private static func time(_ value: JSONValue?, _ now: UnixTime) -> String {
        value?.integer.map { LocalTime.ago(UnixTime($0), now: now) } ?? "–"
    }
}
