import Rules

// The forms cannot name a protection or a lock, but an edit of another entry could still weaken one.
extension GatewayConfiguration {
    /// The entries that the set-up in the browser must leave as they are: protected relays with their interlocked
    /// partners, and locked alarms with their notifiers and relays.
    package var guardedEntries: Set<ElementName> {
        let protected = relays.filter { !$0.protections.isEmpty }
        let locked = monitoring.alarms.filter(\.leeway.isLocked)
        let devices: [String] =
            protected.flatMap { [$0.device] + $0.protections.interlock }
            + locked.flatMap { $0.command.prefix(1) + $0.clearCommand.prefix(1) }
        return Set(
            devices.map { ElementName("device", $0) } + locked.map { ElementName("alarm", $0.name) }
                + locked.flatMap { $0.notify + $0.escalation }.map { ElementName("notify", $0) })
    }

    /// Throws if a configuration that the set-up has made of this one takes something from another entry.
    ///
    /// - Parameter relaysOfPeers: The relays that only other boards have.
    package func checkSetup(_ new: GatewayConfiguration, relaysOfPeers: Set<String>) throws(SetupRefusal) {
        // The default of `notify` depends on which file has notifiers.
        for alarm in monitoring.alarms where alarm.leeway.isLocked {
            let notifiers = new.monitoring.alarms.first { $0.name == alarm.name }?.notify ?? []
            guard let lost = alarm.notify.first(where: { !notifiers.contains($0) }) else { continue }
            throw SetupRefusal("the locked alarm \(alarm.name) would no longer notify \(lost): use sudo covey edit")
        }
        let ofBoard = monitoring.notifiers.defaultNames.first {
            !siteElements.contains(ElementName("notify", $0))
        }
        if let ofBoard, new.monitoring.notifiers.count > monitoring.notifiers.count {
            throw SetupRefusal(
                "alarms would reach either this one or \(ofBoard), which is in covey.toml: add it with sudo covey edit")
        }
        let had = Set(relays.map(\.device))
        let present = relaysOfPeers.union(new.relays.map(\.device))
        for control in new.monitoring.controls {
            let earlier = monitoring.controls.first { $0.name == control.name }?.devices ?? []
            for relay in control.devices where !present.contains(relay) {
                if had.contains(relay) { throw SetupRefusal("the control \(control.name) switches \(relay)") }
                if !earlier.contains(relay) { throw SetupRefusal("there is no such relay", at: "device") }
            }
        }
        for alarm in new.monitoring.alarms {
            let named = alarm.command.prefix(1) + alarm.clearCommand.prefix(1)
            guard let relay = named.first(where: { had.contains($0) && !present.contains($0) }) else {
                continue
            }
            throw SetupRefusal("the alarm \(alarm.name) switches \(relay)")
        }
    }
}
