import APIDocuments
import HTTPAPI
import Environment
import Logging
import Model
import Posix
import Rules
import TOMLConfiguration

extension LimitRoutes {
    private static let limitKeys = ["above", "below", "on_below", "off_above", "on_above", "off_below"]

    func configuredRule(_ key: String) -> (any AdjustableRule)? { context.configuration.monitoring.rule(withKey: key) }

    /// Values that the request does not name stay as they are.
    func adjust(_ request: APIRequest) async throws(APIError) -> APIResponse {
        let key = request.arguments.joined(separator: "/")
        try await adopt(adjustment(for: key, request), at: key)
        return .json(rulesDocument)
    }

    /// Sets a limit that has arrived by MQTT. The broker's clients may set only those with an `adjust_range`.
    func adjust(_ order: AdjustmentOrder) async -> OrderRefusal? {
        guard let rule = configuredRule(order.rule), rule.leeway.range != nil else {
            return .invalid("there is no such rule with an adjust_range")
        }
        var values = adjustmentInForce(of: order.rule)?.values ?? .init(limits: [:], schedule: [])
        values.limits[order.key] = order.value
        do {
            try await adopt(Adjustment(values, of: rule, by: "MQTT", at: context.clock.timestamp.wall), at: order.rule)
        } catch {
            return .invalid(error.message)
        }
        return nil
    }

    private func adjustmentInForce(of key: String) -> Adjustment? {
        context.live.adjustedRules.entries.first { $0.key == key && $0.fault == nil }?.adjustment
    }

    private func adopt(_ adjustment: Adjustment, at key: String) async throws(APIError) {
        var all = context.live.adjustments
        guard all[key] != nil || all.count < Adjustment.limit else {
            throw APIError(.conflict, "\(Adjustment.limit) rules are adjusted already", hint: "undo one of them")
        }
        all[key] = adjustment
        let entry = context.configuration.monitoring.adjusted(by: all).entries.first { $0.key == key }
        if let fault = entry?.fault { throw APIError(.badRequest, fault) }
        guard adjustment.newAlarm == nil || context.channels.names.known.isEmpty || context.configuration.site != nil
        else {
            throw APIError(.conflict, "several gateways share an alarm only in a site", hint: "add [site]")
        }
        try await store(adjustment.values.isEmpty && adjustment.newAlarm == nil ? nil : adjustment, at: key)
        context.logger.notice("adjusted \(entry?.text ?? key)")
    }

    func undoAdjustment(_ request: APIRequest) async throws(APIError) -> APIResponse {
        try request.parameters.finish()
        let key = request.arguments.joined(separator: "/")
        guard context.live.adjustments[key] != nil else {
            throw APIError(.notFound, "that rule is not adjusted", hint: "covey site status lists those that are")
        }
        try await store(nil, at: key)
        context.logger.notice("the adjustment of \(key) is undone\(request.author.map { " by \($0)" } ?? "")")
        return .json(rulesDocument)
    }

    private func adjustment(for key: String, _ request: APIRequest) throws(APIError) -> Adjustment {
        var parameters = request.parameters
        let now = context.clock.timestamp.wall
        let earlier = adjustmentInForce(of: key)
        var values = earlier?.values ?? Adjustment.Values(limits: [:], schedule: [])
        for name in Self.limitKeys { values.limits[name] = try parameters.number(name) ?? values.limits[name] }
        guard let series = parameters.text("series") else {
            let periods = try parameters.texts("schedule", limit: Adjustment.periodLimit)
            try parameters.finish()
            if !periods.isEmpty { values.schedule = periods }
            if let rule = configuredRule(key) { return Adjustment(values, of: rule, by: request.author, at: now) }
            guard let alarm = earlier?.newAlarm, periods.isEmpty else {
                throw APIError(.notFound, "there is no such rule", hint: "a new alarm needs series= and notify=")
            }
            return Adjustment(alarm, limits: values.limits, by: request.author, at: now)
        }
        guard earlier == nil, configuredRule(key) == nil else {
            throw APIError(.conflict, "a rule has that name already", hint: "choose another one")
        }
        guard let severity = AlarmRule.Severity(rawValue: parameters.text("severity") ?? "warning") else {
            throw APIError(.badRequest, "severity= is info, warning or critical")
        }
        let alarm = Adjustment.NewAlarm(
            series: series, state: parameters.text("is"), notifier: parameters.text("notify") ?? "",
            hold: .seconds(try parameters.integer("hold_s", in: 0...86_400) ?? 0), severity: severity)
        try parameters.finish()
        return Adjustment(alarm, limits: values.limits, by: request.author, at: now)
    }

    private func store(_ adjustment: Adjustment?, at key: String) async throws(APIError) {
        try await context.buckets.adjustments.set(key, to: adjustment?.json)
        await task.update()
    }
}
