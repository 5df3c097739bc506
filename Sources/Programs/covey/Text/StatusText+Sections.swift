import Console
import Model

extension StatusText {
    /// Limit for the devices that are listed with their losses. `covey devices` has all.
    private static let lossyShown = 8

    /// The figures of a healthy gateway, in a line each.
    mutating func overview() {
        func states(_ name: String) -> String {
            let all = (status[name]?.elements ?? []).map { "\(plain($0["name"])) \(plain($0["state"]))" }
            return (all.prefix(6) + (all.count > 6 ? ["\(all.count - 6) more"] : [])).joined(separator: ", ")
        }
        section(nil)
        let counts = ["received", "stored", "rejected", "dropped"].map { "\(count(status["ledger"]?[$0])) \($0)" }
        fact("Readings", counts.joined(separator: ", "))
        fact("Uploads", states("uploads"))
        fact("Brokers", states("brokers"))
        if let cluster = status["covey"], !cluster.members.isEmpty { fact("Cluster", summary(of: cluster)) }
        let ring = status["ring"]
        let oldest = ring?["oldest_t"]?.integer.map { ", the oldest from " + LocalTime.ago(UnixTime($0), now: now) }
        let life = ring?["wear"]?["card_years"]?.double.map { "; the card lasts " + Self.span(years: $0) }
        fact("History", "\(plain(ring?["readings"])) readings\(oldest ?? "")\(life ?? "")")
        let advice = status["configuration"]?["advice"]?.elements.count ?? 0
        section("covey status --all shows more" + (advice == 0 ? "." : ", with advice for other programs."))
    }

    mutating func ledger() {
        let ledger = status["ledger"]
        section("Readings")
        let words = ["received", "waiting", "stored", "duplicate", "rejected", "dropped"]
        var table = Table(words.map { .right($0.uppercased()) }, indent: 2)
        table.rows.append(
            words.map { Cell(count: total(ledger?[$0]), isLoss: $0 == "rejected" || $0 == "dropped") })
        add(table)
        for word in ["rejected", "dropped"] where !(ledger?[word]?.members ?? []).isEmpty {
            paragraph(word + ": " + plain(ledger?[word]))
        }
        lossyStreams(ledger?["streams"]?.elements ?? [])
    }

    private mutating func lossyStreams(_ streams: [JSONValue]) {
        let lossy = streams.filter { (total($0["rejected"]) ?? 0) &+ (total($0["dropped"]) ?? 0) > 0 }
        for stream in lossy.prefix(Self.lossyShown) {
            let losses = ["rejected", "dropped"].filter { (total(stream[$0]) ?? 0) > 0 }
                .map { "\($0) \(stream[$0]?.members.isEmpty == false ? plain(stream[$0]) : count(stream[$0]))" }
            paragraph("\(plain(stream["device"])): " + losses.joined(separator: "; "))
        }
        if lossy.count > Self.lossyShown {
            paragraph("and \(lossy.count - Self.lossyShown) devices more: covey devices")
        }
    }

    mutating func sinks() {
        let sinks = status["ledger"]?["sinks"]?.members ?? []
        guard !sinks.isEmpty else { return }
        section("Readings by upload")
        let words = ["stored", "uploaded", "pending", "refused", "evicted", "damaged"]
        let losses = ["refused", "evicted", "damaged"]
        var table = Table([.left("UPLOAD", least: 12)] + words.map { .right($0.uppercased()) }, indent: 2)
        for sink in sinks {
            table.rows.append(
                [Cell(sink.name)]
                    + words.map { Cell(count: total(sink.value[$0]), isLoss: losses.contains($0)) })
        }
        add(table)
    }

    mutating func uploads() {
        let uploads = status["uploads"]?.elements ?? []
        guard !uploads.isEmpty else { return }
        section("Uploads")
        add(ListText.uploads(uploads, indent: 2))
    }

    mutating func links() {
        let brokers = status["brokers"]?.elements ?? []
        let isShared = brokers.contains { $0["shared"]?["state"]?.string != nil }
        if !brokers.isEmpty {
            section("Brokers")
            // An earlier gateway does not know them.
            let hasStamps = brokers.contains { $0["stamps"] != nil }
            var columns: [Table.Column] = [.left("BROKER", least: 12), .left("STATE"), .right("RECEIVED")]
            if hasStamps { columns.append(.left("STAMPS", isOptional: true)) }
            if isShared { columns.append(.left("SHARED", isOptional: true)) }
            var table = Table(
                columns + [.left("ERROR", least: 12, isOptional: true)],
                indent: 2)
            for broker in brokers {
                var row = [
                    Cell(plain(broker["name"])), Cell(state: plain(broker["state"])),
                    Cell(count: total(broker["received"])),
                ]
                if hasStamps { row.append(Cell(Self.stamps(broker["stamps"]))) }
                if isShared { row.append(Cell(Self.sharing(broker["shared"]))) }
                table.rows.append(row + [Cell(broker["error"]?.string ?? "")])
            }
            add(table)
            for broker in brokers {
                guard let expiry = broker["session_expiry_s"]?.double else { continue }
                paragraph(
                    "\(plain(broker["name"])) keeps messages for a gateway that is away for at most "
                        + "\(Duration.seconds(expiry).text), less than session_expiry")
            }
        }
        cluster()
    }

    private static func stamps(_ stamps: JSONValue?) -> String {
        let state = stamps?["state"]?.string ?? ""
        let others = (stamps?["waiting_for"]?.elements ?? []).map(\.plain)
        return others.isEmpty ? state : "\(state) for \(others.joined(separator: ", "))"
    }

    /// The state of a broker that several gateways share, with the names of the others.
    private static func sharing(_ shared: JSONValue?) -> String {
        guard let state = shared?["state"]?.string else { return "" }
        let others = (shared?["others"]?.elements ?? []).compactMap(\.string)
        return others.isEmpty ? state : "\(state) with \(others.joined(separator: ", "))"
    }

    private mutating func cluster() {
        let peers = status["peers"]?.elements ?? []
        let cluster = status["covey"]
        guard !peers.isEmpty || cluster?.members.isEmpty == false else { return }
        section("Cluster")
        if let cluster, !cluster.members.isEmpty { paragraph(summary(of: cluster)) }
        if !peers.isEmpty { add(ListText.peers(peers, indent: 2)) }
    }

    /// The number of live gateways, readings that lack copies, and the error if this gateway's link is down.
    private func summary(of cluster: JSONValue) -> String {
        let members = cluster["members"]
        let known = ["alive", "suspect", "dead"].reduce(1) { $0 &+ (total(members?[$1]) ?? 0) }
        let alive = 1 &+ (total(members?["alive"]) ?? 0)
        var parts = members == nil ? [] : ["\(alive) of \(known) gateways alive, this one among them"]
        if let readings = total(cluster["under_replicated"]?["readings"]) {
            parts.append(
                readings == 0
                    ? "every reading has its copies" : "\(readings) readings wait for their copies")
        }
        if let lacking = total(cluster["lacking_gateways"]), lacking > 0 {
            parts.append("\(lacking) on fewer disks than wanted")
        }
        if cluster["linked"] == .flag(false) {
            parts.append("the link is down" + (cluster["link_error"]?.string.map { ": \($0)" } ?? ""))
        }
        return parts.joined(separator: ", ")
    }

    mutating func ring() {
        let ring = status["ring"]
        section("Ring")
        let oldest = ring?["oldest_t"]?.integer.map { LocalTime.ago(UnixTime($0), now: now) } ?? "–"
        var parts = [
            "\(plain(ring?["segments"])) segments, \(plain(ring?["free"])) free",
            "\(plain(ring?["readings"])) readings",
            "oldest \(oldest)",
            "\(ring?["bytes_written"]?.integer.map { ByteCount($0).description } ?? "–") written",
        ]
        for word in ["damaged", "restored", "retired"] where (total(ring?[word]) ?? 0) > 0 {
            parts.append("\(count(ring?[word])) \(word)")
        }
        paragraph(parts.joined(separator: ", "))
        wear(ring?["wear"])
        switch ring?["memory_only"] {
        case .flag(true)?: paragraph("in memory only: nothing reaches the disk")
        case .text(let reason)?: paragraph("in memory only: \(reason)")
        default: break
        }
        for sentence in ring?["recovery"]?.elements ?? [] { paragraph(sentence.plain) }
    }

    /// The amount written to the card, and the life of the card at this rate. Nothing until there is a rate.
    private mutating func wear(_ wear: JSONValue?) {
        guard let rate = wear?["bytes_per_day"]?.double, let bytes = wear?["bytes"]?.integer else { return }
        var sentence = "wear: \(ByteCount(bytes)) written in all, \(ByteCount(Int64(rate))) a day"
        if let all = wear?["card_bytes_per_day"]?.integer {
            sentence += "; with the file system and other programs \(ByteCount(all)) a day"
        }
        if let years = wear?["card_years"]?.double {
            sentence += "; the card lasts \(Self.span(years: years)) at this rate"
        }
        paragraph(sentence)
    }

    private static func span(years: Double) -> String {
        if years >= 100 { return "more than 100 years" }
        return years < 1 ? "\(Int(years * 12)) months" : "\(Int(years)) years"
    }

    /// Advice for settings outside Covey, such as those of a broker.
    mutating func advice() {
        let advice = status["configuration"]?["advice"]?.elements ?? []
        guard !advice.isEmpty else { return }
        section("Recommended settings outside Covey")
        for sentence in advice { paragraph(sentence.plain) }
    }

    mutating func tree() {
        guard let root = status["tree"], !root.members.isEmpty else { return }
        section(nil)
        add(TreeText(root).table)
    }
}
