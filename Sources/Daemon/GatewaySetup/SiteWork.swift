// Pure.
import ConnectorKit
import Devices
import Drivers
package import Duties
package import Model
package import Rules
import Settings
package import TOMLConfiguration

// The duties of a configuration. Without `[site]`, only notifications, relays and the rules for shared brokers are
// shared.
//
// A duty's id has only what makes it other work: the server of a device, the series of an alarm. So it stays the same
// when a limit changes or an element moves to the site file, and is done once while gateways have different versions.

extension GatewayConfiguration {
    /// - Parameter brokers: Those that a peer has ever read too.
    package func duties(sharing brokers: Set<String>) -> [Duty] {
        let notifiers = monitoring.notifiers.flatMap { [duty(of: $0), heartbeatDuty(of: $0)] }
        let derived = site == nil ? [] : monitoring.derived.map { duty(of: $0) }
        let groups = protectedGroups
        func leader(of device: String) -> Duty? { groups.first { $0.contains(device) }.map(duty(ofGroup:)) }
        let polling = devices.map { duty(of: $0)?.following(leader(of: $0.id)) }
        let switching = relays.map { duty(of: $0).following(leader(of: $0.device)) }
        let commanding = sharedCommandTakers.filter { !isRelay($0) }.map(duty(ofCommandsTo:))
        let rules: [Duty?] = monitoring.alarms.map { duty(of: $0) } + derived + switching + commanding
        let work = polling + rules + notifiers + uploads.map { duty(of: $0) }
        // Leaders go first, so that their followers move in the same step.
        var all = groups.map(duty(ofGroup:)) + work.compactMap(\.self)
        all += windowLengths.map(duty(ofWindows:))
        all += sharedDerivations(brokers).map(\.duty)
        return all + sharedAlarms(brokers).flatMap { Set($0.duties.values).sorted { $0.name < $1.name } }
    }

    /// Without a site, the duties of the derived series whose first input comes from a shared broker.
    private func sharedDerivations(_ brokers: Set<String>) -> [(series: DerivedSeries, duty: Duty)] {
        guard site == nil else { return [] }
        return monitoring.derived.filter { firstSources(of: $0).contains { $0.isRead(from: brokers) } }.map {
            ($0, Duty("shared derived \($0.name)", variant: $0.function.rawValue))
        }
    }

    /// Without a site, an alarm has a duty for each element of a shared broker, by its id. So a series has one holder,
    /// and that reads it, although gateways may have different elements. Too many elements share one duty.
    private func sharedAlarms(_ brokers: Set<String>) -> [(rule: DutyID, duties: [String: Duty])] {
        guard site == nil, !brokers.isEmpty else { return [] }
        let results = sharedDerivations(brokers).isEmpty ? [] : [DeviceID.derived.rawValue]
        let ids = Set(devices.filter { $0.isRead(from: brokers) }.map(\.id) + results)
        let matches = monitoring.alarms.map { alarm in
            ids.filter { DevicePattern($0) != nil || DeviceID(validating: $0).map(alarm.mayMatch) == true }.sorted()
        }
        let areFew = matches.joined().count <= 1024
        return zip(monitoring.alarms, matches).map { alarm, ids in
            let variant = ([alarm.series.pattern] + (areFew ? [] : ids)).joined(separator: "\n")
            let duties = ids.map {
                (
                    $0,
                    Duty(
                        "alarm \(alarm.name) of \(areFew ? $0 : "shared brokers")", variant: variant, group: alarm.name)
                )
            }
            return (duty(of: alarm).id, Dictionary(uniqueKeysWithValues: duties))
        }
    }

    /// The elements that may read the first input, through other derived series. Each gateway has its own mean,
    /// minimum and maximum, so those have none.
    private func firstSources(of series: DerivedSeries, after passed: Set<String> = []) -> [DeviceConfiguration] {
        guard !series.function.toleratesGaps, !passed.contains(series.name), let input = series.inputs.first,
            let slash = input.lastIndex(of: "/")
        else { return [] }
        guard let inner = monitoring.derived.first(where: { "\(DeviceID.derived)/\($0.name)" == input }) else {
            return elements(of: String(input[..<slash]))
        }
        return firstSources(of: inner, after: passed.union([series.name]))
    }

    /// The holder of each sends the commands of a device that other gateways may reach too.
    package var commandDuties: [String: DutyID] {
        Dictionary(sharedCommandTakers.map { ($0.id, duty(ofCommandsTo: $0).id) }) { $1 }
    }

    private func isRelay(_ device: DeviceConfiguration) -> Bool { relayElements.contains { $0.id == device.id } }

    private var sharedCommandTakers: [DeviceConfiguration] { devices.filter { $0.acceptsCommands && isShared($0) } }

    private func duty(ofCommandsTo device: DeviceConfiguration) -> Duty {
        !isRelay(device)
            ? Duty("commands \(device.id)").following(duty(of: device)) : .relay(device.id)
    }

    /// Those of the uploads that send windows, ascending.
    package var windowLengths: [Duration] { Set(uploads.compactMap(\.windows?.length)).sorted() }

    /// Its holder computes the windows of the series that any gateway may store.
    package func duty(ofWindows length: Duration) -> Duty {
        let filters = uploads.filter { $0.windows?.length == length }.map(\.filter)
        let words = filters.map {
            ($0.windows + $0.only.map(\.pattern) + $0.except.map(\.pattern)).joined(separator: " ")
        }
        return Duty("windows of \(length.text)", variant: words.sorted().joined(separator: "\n"))
    }

    /// `true` if the gateway has a part in alarms, notifications or relays, may have readings for those of a peer, or
    /// watches an `expected_interval`.
    package var needsRules: Bool {
        cluster != nil || hasOwnRules || devices.contains { $0.policy.expectedInterval != nil }
    }

    package var hasOwnRules: Bool {
        site != nil || monitoring.hasRules || !monitoring.notifiers.isEmpty || !relayElements.isEmpty
    }

    package func duty(of device: DeviceConfiguration) -> Duty? {
        if site != nil, device.source.reach == .program { return Duty("device \(device.id)", variant: "program") }
        guard site != nil, case .polled(let server) = device.source.reach, isCommon(server) else { return nil }
        return Duty("device \(device.id)", variant: "\(server)", group: "\(server)")
    }

    private func duty(of relay: Relay) -> Duty { .relay(relay.device, polling: pollingDuty(of: relay.device)) }

    private func pollingDuty(of relay: String) -> Duty? { device(configuredAs: relay).flatMap(duty(of:)) }

    /// Its holder switches and polls these relays. Only gateways that know their protections offer it, so no other
    /// keeps them.
    private func duty(ofGroup relays: [String]) -> Duty {
        let servers = relays.compactMap { name -> String? in
            if case .polled(let server) = device(configuredAs: name)?.source.reach { "\(server)" } else { nil }
        }
        return Duty("protection " + relays.joined(separator: ", "), group: servers.first)
    }

    /// Without a site, gateways deliver for each other only if their settings are equal, and mean the same receiver.
    package func duty(of notifier: NotifierConfiguration) -> Duty {
        guard site == nil else { return RuleSet.duty(ofSiteNotifier: notifier.name) }
        let host = notifier.target.url.flatMap(Address.parts).flatMap { Address.split($0.authority) }?.host
        let server =
            host.map { HostPort(host: $0, port: 1) } ?? brokers.first { $0.name == notifier.target.broker }?.address
        let place = server.map { isCommon($0) ? "\($0)" : gateway.name } ?? ""
        return Duty(
            "notify \(notifier.name)", variant: place + " " + (fingerprints[ElementName("notify", notifier.name)] ?? "")
        )
    }

    private func duty(of alarm: AlarmRule) -> Duty { Duty("alarm \(alarm.name)", variant: alarm.series.pattern) }

    private func duty(of series: DerivedSeries) -> Duty {
        Duty("derived \(series.name)", variant: series.function.rawValue)
    }

    package func heartbeatDuty(of notifier: NotifierConfiguration) -> Duty? {
        guard site != nil, notifier.heartbeat != nil else { return nil }
        return Duty("heartbeat \(notifier.name)", variant: fingerprints[ElementName("notify", notifier.name)] ?? "")
    }

    /// Only uploads that show current values are duties, and they need a name for the site. Gateways share the others
    /// by logs.
    package func duty(of upload: UploadConfiguration) -> Duty? {
        guard let name = site?.name, let broker = brokers.first(where: { $0.name == upload.target.sessionBroker }),
            broker.siteAddress != nil || isCommon(broker.address)
        else { return nil }
        return Duty("upload \(upload.name)", variant: "\(name) \(upload.target.name) \(upload.target.place)")
    }

    /// `true` if all gateways mean the same server by this address. A loopback address means each board's own, unless
    /// the whole cluster is on one machine.
    private func isCommon(_ server: HostPort) -> Bool {
        !server.isLoopback || (cluster?.advertise ?? cluster?.listen)?.isLoopback ?? false
    }

    /// `true` if the series of the element's devices are the site's, and not those of one board.
    package func isOfSite(_ device: DeviceConfiguration) -> Bool {
        switch device.source.reach {
        case .board: false
        case .polled, .program: duty(of: device) != nil
        case .anyGateway: site != nil && brokers.first { $0.name == device.mqtt?.broker }?.shared ?? true
        }
    }

    /// - Parameter id: The id of a `[[device]]`, or the name of a device that this gateway has not met.
    package func route(of id: String) -> RuleSet.Route {
        let routes: Set<RuleSet.Route> = Set(
            possibleReaders(of: id).map { $0.mqtt.map { .broker($0.broker) } ?? .direct })
        return routes.count == 1 ? routes.first ?? .unknown : .unknown
    }

    /// Returns the zigbee2mqtt bridge that forwards the messages of a device; `nil` unless that is certain.
    ///
    /// - Parameter id: As for ``route(of:)``.
    package func bridge(of id: String) -> DeviceID? {
        let bridges = possibleReaders(of: id).map(\.bridge)
        return Set(bridges).count == 1 ? bridges[0] : nil
    }

    /// Several elements may have one id, such as `{device}`. Nothing records which of them reads a device.
    package func possibleReaders(of id: String) -> [DeviceConfiguration] {
        let ids = elements(of: id).map(\.id)
        return devices.filter { ids.contains($0.id) }
    }

    package var ruleSet: RuleSet { ruleSet(sharing: []) }

    /// - Parameter brokers: Those that a peer has ever read too.
    package func ruleSet(sharing brokers: Set<String>) -> RuleSet {
        var rules = RuleSet()
        rules.sharesBroker = site == nil && devices.contains { $0.isRead(from: brokers) }
        rules.sharedDerivations = Dictionary(sharedDerivations(brokers).map { (duty(of: $0).id, $1.id) }) { $1 }
        let alarms = Dictionary(sharedAlarms(brokers).map { ($0, $1) }) { $1 }
        rules.sharedAlarmDuty = { [self] rule, device in
            let ids =
                device == .derived ? [device.rawValue] : elements(of: device.rawValue).map(\.id).sorted()
            return ids.lazy.compactMap { alarms[rule]?[$0]?.id }.first
        }
        rules.isSite = site != nil
        rules.siteName = site?.name
        rules.notifiers = monitoring.notifiers.map {
            RuleSet.Notifier($0.name, duty: duty(of: $0).id, faultDelay: $0.faultDelay, policy: $0.policy)
        }
        rules.alarms = monitoring.alarms.map { RuleSet.Alarm($0, duty: duty(of: $0).id) }
        rules.derived = monitoring.derived.map { (duty(of: $0).id, $0) }
        rules.controls = monitoring.controls
        let groups = protectedGroups
        rules.relays = relays.map { relay in
            var relay = relay
            relay.isPolled = pollingDuty(of: relay.device) != nil
            relay.protectionDuty = groups.first { $0.contains(relay.device) }.map { duty(ofGroup: $0).id }
            return relay
        }
        return rules
    }

    /// An upload that is a duty has the same id on all gateways of the site.
    package func sinkID(of upload: UploadConfiguration, node: NodeID) -> SinkID {
        guard let duty = duty(of: upload) else {
            return upload.sinkID(node: node, isOfBoard: hasReceiverOnEachBoard(upload))
        }
        return upload.sinkID(node: NodeID(high: 0, low: duty.id.rawValue))
    }
}

extension DeviceConfiguration {
    package func isRead(from brokers: Set<String>) -> Bool { mqtt.map { brokers.contains($0.broker) } ?? false }
}
