import Model

/// A probe that states its serial number beside its values, as a DS18B20 does at a Tasmota.
package struct Probe: Hashable, Sendable {
    /// The name that its device has given to it, such as `DS18B20-1`.
    let name: String
    let id: String
    /// The metrics of its values, before any value rule.
    let metrics: [String]

    /// The name of a probe and this suffix are the metric of its id.
    package static let idSuffix: String = ".Id"

    package init(name: String, id: String, metrics: [String]) {
        self.name = name
        self.id = id
        self.metrics = metrics
    }
}

/// Keeps the values of one probe out of the series of another. Pure.
///
/// Tasmota numbers its probes anew at each boot. If `DS18B20-1` has failed, the former `DS18B20-2` gets that name.
///
/// | the id under a name | result |
/// |---|---|
/// | is the first one, or the same as before | The values are stored. |
/// | was known under another name, or the old id now has another name | The values are rejected. |
/// | is unknown | It is a replacement. The values are stored, with a notice. |
///
/// While a name is refused, its old id is stored with the quality `bad`. The stored ids therefore have the whole
/// state, for a restart and for a peer.
struct ProbeNames: Sendable {
    /// A bus has at most some dozen probes.
    private static let limit: Int = 256

    /// The id that each name belongs to.
    private var ids: [String: String] = [:]
    /// The names that the last message has given to other probes.
    private var refused: Set<String> = []
    /// The names whose next id the owner has accepted.
    private var accepted: Set<String> = []
    /// It is `true` if a peer may have stored other ids.
    private(set) var needsRecall: Bool = false

    /// A sentence about the refused names; `nil` if there are none.
    var fault: String? {
        guard !refused.isEmpty else { return nil }
        let names: String = refused.sorted().prefix(8).joined(separator: ", ")
        return "its probes were renumbered, so the values of \(names) are not stored"
    }

    /// - Parameter readings: The newest reading of each series of the device, the oldest first.
    mutating func recall(_ readings: [Reading]) {
        needsRecall = false
        let stored: [Reading] = readings.filter { $0.series.metric.hasSuffix(Probe.idSuffix) }
        for reading in stored.suffix(Self.limit) {
            let name: String = String(reading.series.metric.dropLast(Probe.idSuffix.count))
            guard case .text(let id) = reading.value, !name.contains(".") else { continue }
            ids[name] = id
            if reading.quality == .bad, reading.stamp == stored.last?.stamp { refused.insert(name) }
        }
    }

    /// A peer reads the device now, and reports its faults.
    mutating func leaveToPeer() {
        refused = []
        needsRecall = !ids.isEmpty
    }

    /// Gives the refused names to the probes that have them now.
    mutating func acceptOrder() { accepted.formUnion(exchange(&refused, with: [])) }

    /// Turns the values of renumbered probes into rejections. Returns a notice for each replaced probe.
    ///
    /// - Parameter isRetained: `true` for an old state, from which nothing is learned.
    mutating func apply(to decoded: inout Decoded, isRetained: Bool) -> [DeviceNotice] {
        if isRetained {
            let others: [Probe] = decoded.probes.filter { ids[$0.name, default: $0.id] != $0.id }
            decoded.measurements.removeAll { found in others.contains { $0.metrics.contains(found.metric) } }
            return []
        }
        let known: Set<String> = Set(ids.values)
        let present: Set<String> = Set(decoded.probes.map(\.id))
        var notices: [DeviceNotice] = []
        refused = []
        for probe in decoded.probes {
            let isAccepted: Bool = accepted.remove(probe.name) != nil
            if let old: String = ids[probe.name], old != probe.id, !isAccepted {
                if known.contains(probe.id) || present.contains(old) {
                    refused.insert(probe.name)
                    Self.reject(probe, inPlaceOf: old, in: &decoded)
                    continue
                }
                notices.append(.probeReplaced(name: probe.name, old: old, new: probe.id))
            }
            if ids.count < Self.limit || ids[probe.name] != nil { ids[probe.name] = probe.id }
        }
        return notices
    }

    private static func reject(_ probe: Probe, inPlaceOf old: String, in decoded: inout Decoded) {
        let cause: String = "is now the probe \(excerpt(probe.id.utf8)), and no longer \(excerpt(old.utf8))"
        for var found in exchange(&decoded.measurements, with: []) {
            if found.metric == probe.name + Probe.idSuffix {
                found.value = .text(old)
                found.spelling = nil
                found.quality = .bad
            } else if probe.metrics.contains(found.metric) {
                let detail: String = "\(excerpt(found.metric.utf8)) \(cause)"
                decoded.rejections.append(Rejection(.readFailed, detail, failedMetric: found.metric))
                continue
            }
            decoded.measurements.append(found)
        }
    }
}
