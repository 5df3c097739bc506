package import GatewayCore
package import Model
package import RingLog
package import Rules

extension StoredReading {
    /// A reading in the form of the contract, with the members that name its gateway and log.
    package func write(to json: inout JSONWriter, owner: LogOwners.Owner, clock: ClockTable) {
        json.object { writeMembers(to: &$0, owner: owner, clock: clock) }
    }

    fileprivate func writeMembers(to json: inout JSONWriter, owner: LogOwners.Owner, clock: ClockTable) {
        NativeBatch.Item(self, clock: clock).write(to: &json)
        owner.writeMembers(of: log, to: &json)
    }

    package func line(owner: LogOwners.Owner, clock: ClockTable) -> [UInt8] {
        var json = JSONWriter(reserving: 192)
        write(to: &json, owner: owner, clock: clock)
        return json.bytes
    }
}

extension LogOwners.Owner {
    package func writeMembers(of log: LogID, to json: inout JSONWriter) {
        json.member("gateway", name)
        json.member("node", node.description)
        json.member("log", log.description)
    }
}

extension NewestValue {
    /// A value that has ended is `stale`, and has the time of its end.
    ///
    /// - Parameters:
    ///   - site: The name that a series of the site gets in place of its gateway's.
    ///   - withHistory: `true` adds the last values of the series, and their interval.
    package func write(
        to json: inout JSONWriter, with verdict: ShownValues.Verdict, site: String?, clock: ClockTable,
        withHistory: Bool = false
    ) {
        var stored = entry.stored
        if endedAt != nil, reading.quality != .bad {
            let stale = Reading(
                series: reading.series, timestamp: reading.timestamp, value: reading.value, quality: .stale,
                deviceTime: reading.deviceTime)
            stored = StoredReading(log: stored.log, offset: stored.offset, reading: stale)
        }
        let name = isOfSite ? site ?? owner.name : owner.name
        json.object { json in
            stored.writeMembers(to: &json, owner: LogOwners.Owner(node: owner.node, name: name), clock: clock)
            if isOfSite, let site { json.member("site", site) }
            json.member("state", verdict.state.rawValue)
            if let time = verdict.confirmedAt { json.member("confirmed_t", time.rawValue) }
            if let endedAt { json.member("ended_t", endedAt.rawValue) }
            guard withHistory else { return }
            if let interval = entry.interval { json.member("interval_ms", interval.nanoseconds / 1_000_000) }
            json.key("history")
            json.array { json in
                // Converted by their text, so that 0.1 stays 0.1.
                for value in entry.history { json.number(Double(value.description) ?? Double(value)) }
            }
        }
    }
}

extension Reading {
    /// The value of a series that a broker retains and that has no stored reading yet.
    package func writeRetained(to json: inout JSONWriter, owner: LogOwners.Owner, clock: ClockTable) {
        json.object { json in
            json.member("device", series.device.rawValue)
            json.member("metric", series.metric)
            if let unit = series.unit { json.member("unit", unit) }
            json.member("t", (deviceTime ?? clock.time(of: timestamp).time).rawValue)
            json.key("value")
            json.value(value)
            json.member("quality", quality.jsonName)
            json.member("gateway", owner.name)
            json.member("node", owner.node.description)
            json.member("state", ShownState.old.rawValue)
            json.member("retained", true)
        }
    }
}
