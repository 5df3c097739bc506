import APIDocuments
import HTTPAPI
import Environment
import GatewayStatus
import Model
import Posix
import Rules
import TOMLConfiguration

/// Answers the requests that show and adjust the limits of rules.
struct LimitRoutes: Sendable {
    let context: GatewayContext
    let control: CommandHub
    let task: AdjustmentTask

    var rulesDocument: RulesDocument {
        let configuration = context.configuration
        let rules = context.live.adjustedRules
        return RulesDocument {
            $0.alarms = rules.alarms.map { document(of: $0) }
            $0.controls = rules.controls.map { document(of: $0) }
            $0.commands = configuration.devices.filter(\.acceptsCommands).map(\.id)
            $0.notifiers = configuration.monitoring.notifiers.map(\.name)
            $0.adjustments = rules.entries.map { document(of: $0) }
        }
    }

    private func document(of entry: AdjustedRules.Entry) -> RulesDocument.Adjustment {
        let rule = configuredRule(entry.key)
        return RulesDocument.Adjustment {
            $0.key = entry.key
            $0.author = entry.adjustment.author
            $0.time = entry.adjustment.time
            $0.isNewAlarm = entry.adjustment.newAlarm != nil
            $0.fault = entry.fault
            $0.text = entry.text
            $0.file.limits = rule?.numbers ?? [:]
            $0.file.schedule = rule?.schedule?.texts ?? []
        }
    }

    private func commonMembers(of rule: some AdjustableRule) -> RulesDocument.Common {
        RulesDocument.Common {
            $0.schedule = rule.schedule?.texts ?? []
            $0.nextStart = rule.schedule?.nextStart(after: context.clock.timestamp.wall)
            $0.adjustable.limits = rule.hasAdjustableLimits ? rule.numbers.keys.sorted() : []
            $0.adjustable.lowest = rule.leeway.range?.lowerBound
            $0.adjustable.highest = rule.leeway.range?.upperBound
            $0.adjustable.hasSchedule = rule.hasAdjustableSchedule
            $0.adjustable.shortest = rule.leeway.daily.map { Int($0.lowerBound.components.seconds) }
            $0.adjustable.longest = rule.leeway.daily.map { Int($0.upperBound.components.seconds) }
        }
    }

    private func document(of alarm: AlarmRule) -> RulesDocument.Alarm {
        RulesDocument.Alarm {
            $0.name = alarm.name
            $0.series = alarm.series.pattern
            $0.state = alarm.state
            $0.above = alarm.numbers["above"] ?? value(at: alarm.aboveKey)
            $0.below = alarm.below ?? value(at: alarm.belowKey)
            $0.except = alarm.except.map(\.pattern)
            $0.silence = alarm.silence.map { Int($0.components.seconds) }
            $0.aggregate = alarm.window == nil ? nil : alarm.aggregate.rawValue
            $0.severity = alarm.severity.rawValue
            $0.common = commonMembers(of: alarm)
        }
    }

    private func document(of control: ControlRule) -> RulesDocument.Control {
        RulesDocument.Control {
            $0.name = control.name
            $0.device = control.devices.first
            $0.devices = control.devices
            $0.series = control.series
            $0.isScheduled = control.schedule != nil
            $0.common = commonMembers(of: control)
            $0.state = control.limits?.state
            guard let limits = control.limits, limits.state == nil else { return }
            $0.limits = [document(of: limits.on, named: limits.onKey), document(of: limits.off, named: limits.offKey)]
        }
    }

    private func value(at key: String?) -> Double? { key.flatMap(control.text).flatMap(Threshold.number) }

    private func document(of threshold: Threshold, named name: String) -> RulesDocument.Limit {
        var limit = RulesDocument.Limit()
        limit.name = name
        switch threshold {
        case .number(let number): limit.value = number
        case .state(let path):
            let place = path.split(separator: "/", maxSplits: 1).map(String.init)
            limit.value = value(at: path)
            limit.bucket = place.first
            limit.key = place.last
        }
        return limit
    }
}
