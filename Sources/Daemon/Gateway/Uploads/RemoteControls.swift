import ConnectorKit
import GatewaySetup
import MQTTLink
import Model
import Rules
import Synchronization
import TOMLConfiguration

/// Gives sinks the states of the relays, which the rules own.
final class RelayStates: Sendable {
    typealias Read = @Sendable () async -> [RelayState]

    private let reader: Mutex<Read?> = Mutex(nil)

    func connect(_ read: @escaping Read) { reader.withLock { $0 = read } }

    fileprivate var all: [RelayState] { get async { await reader.withLock { $0 }?() ?? [] } }
}

extension GatewayContext {
    /// Returns the relays and limits that the receiver of an upload may change.
    ///
    /// - Parameter isForSite: `true` for the session of the duty's holder, which has what belongs to the site.
    func remoteControls(of upload: UploadConfiguration, isForSite: Bool) async -> [RemoteControl] {
        let configuration: GatewayConfiguration = configuration
        guard let broker = configuration.brokers.first(where: { $0.name == upload.target.sessionBroker }),
            configuration.hasControlTopics(at: broker)
        else { return [] }
        let link = publishers[broker.name]
        let isOutside = link?.isOutside == true
        // Until the broker's name is resolved, nothing is offered or withdrawn.
        guard isOutside || link?.isWithholding != true else { return [] }
        let hasTwoSessions: Bool = configuration.duty(of: upload) != nil
        func topic(of device: DeviceID, isOfSite: Bool) -> String {
            "\(broker.topicRoot)covey-set/\((isOfSite ? configuration.site?.name : nil) ?? name)/\(device)"
        }
        let rules: AdjustedRules = live.adjustedRules
        let controlled = Set(rules.controls.flatMap(\.devices) + rules.alarms.flatMap { $0.command.prefix(1) })
        let states: [RelayState] = await relayStates.all
        var controls: [RemoteControl] = configuration.relayElements.compactMap { element in
            let device = DeviceID(element.id)
            let isOfSite: Bool = names.isOfSite(device)
            guard !hasTwoSessions || isOfSite == isForSite, !element.id.contains(where: "+#".contains) else {
                return nil
            }
            let state: RelayState? = states.first { $0.device == element.id }
            let kind: RemoteControl.Kind =
                controlled.contains(element.id) || state?.isOverridden == true
                ? .controlledRelay(override: state?.isOverridden == true ? state?.wanted : nil)
                : .relay(isOn: state?.reported)
            return RemoteControl(kind, of: device, commandTopic: topic(of: device, isOfSite: isOfSite))
        }
        if isForSite || !hasTwoSessions {
            let commandTopic: String = topic(of: DeviceID(AdjustmentOrder.device), isOfSite: true)
            for control in rules.controls {
                let device = DeviceID(control.devices.first ?? control.name)
                controls += Self.limits(of: control, series: control.series).map {
                    RemoteControl(.limit($0), of: device, commandTopic: commandTopic)
                }
            }
            for alarm in rules.alarms {
                controls += Self.limits(of: alarm, series: alarm.window == nil ? alarm.series.pattern : nil).map {
                    RemoteControl(.limit($0), of: .alarms, commandTopic: commandTopic)
                }
            }
        }
        for index in controls.indices { controls[index].isWithdrawn = isOutside }
        return controls.filter { upload.filter.includes(Series(device: $0.device, metric: RelaySeries.metric)) }
    }

    private static func limits(of rule: some AdjustableRule, series: String?) -> [RemoteControl.Limit] {
        guard let range = rule.leeway.range, rule.hasAdjustableLimits else { return [] }
        return rule.numbers.sorted(by: <).map { key, value in
            RemoteControl.Limit(rule: rule.key, key: key, value: value, range: range, series: series)
        }
    }
}
