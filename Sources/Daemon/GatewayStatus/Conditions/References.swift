// Pure.
import ConnectorKit
import Devices
import Drivers
import GatewaySetup
package import Model
import Outputs
import Rules
package import TOMLConfiguration

/// Compares the names in a configuration with the series that exist. `covey check` cannot, as sensors choose their own
/// metrics.
package struct References {
    private let configuration: GatewayConfiguration
    private let series: [Series]
    private let heard: Set<Series>
    private let retired: [DeviceID]
    /// Series whose latest value is a text.
    private let texts: [Series: Value]
    /// Series whose latest value is a boolean.
    private let booleans: Set<Series>
    /// The id of the element that has made each device.
    private let elements: [DeviceID: String]

    /// Finding the nearest name costs time, so further ones are only counted.
    private static let limit = 16

    /// - Parameters:
    ///   - latest: The latest reading of each series, also of other gateways.
    ///   - heard: Series that other gateways of a site send to the rules. Their copies may come later, or to other
    ///     gateways.
    package init(
        _ configuration: GatewayConfiguration, latest: [Reading], heard: Set<Series> = [], retired: [DeviceID] = [],
        elements: [DeviceID: String]
    ) {
        self.configuration = configuration
        self.elements = elements
        self.retired = retired
        // A name that several senders have had gets no more readings.
        let divided = Set(latest.flatMap { Self.undivided($0.series) })
        series = latest.map(\.series).filter { divided.isEmpty || !divided.contains($0.description) }
        self.heard = heard.filter { !divided.contains($0.description) }
        // Rules read the numbers in a sibling.
        let numeric = Set(
            latest.compactMap { reading in
                Sibling.number.metric(of: reading.series.metric).map { "\(reading.series.device)/\($0)" }
            })
        let words = latest.filter { $0.value.asNumber == nil && !numeric.contains($0.series.description) }
        texts = Dictionary(words.map { ($0.series, $0.value) }) { $1 }
        booleans = Set(latest.filter { $0.value == .flag(true) || $0.value == .flag(false) }.map(\.series))
    }

    /// The names that a series with `@IDENTITY` has had before.
    private static func undivided(_ series: Series) -> [String] {
        let device = series.device.rawValue
        let metric = series.metric
        guard device.utf8.contains(UInt8(ascii: "@")) || metric.utf8.contains(UInt8(ascii: "@")) else { return [] }
        let former = [
            device.lastIndex(of: "@").map { "\(device[..<$0])/\(metric)" },
            metric.lastIndex(of: "@").map { "\(device)/\(metric[..<$0])" },
        ]
        return former.compactMap(\.self)
    }

    private struct Unmatched {
        let subject: String
        let text: String
        let remedy: () -> String?
    }

    package var conditions: [Condition] {
        let unmatched = alarms + controls + comparedSeries + derivedInputs + filters + deviceKeys + commands + verbs
        return unmatched.conditions(.matchesNothing, limit: Self.limit, others: { "\($0) more names match nothing" }) {
            Condition(.matchesNothing, $0.subject, $0.text, remedy: $0.remedy())
        } + unusableInputs + uncrossedLimits + retiredInUse
    }

    /// Retiring such a device is refused, but a rule may name it later.
    private var retiredInUse: [Condition] {
        guard !retired.isEmpty else { return [] }
        let rules = configuration.ruleSet
        let known = Dictionary(grouping: series, by: \.device)
        let used = retired.compactMap { device in
            rules.dependents(on: device, series: known[device] ?? []).first(where: \.switchesRelay).map { (device, $0) }
        }
        return used.conditions(.retiredInUse, others: { "\($0) more retired devices are in use" }) { device, rule in
            Condition(.retiredInUse, device.rawValue, "\(device) is retired, but \(rule.text) depends on it")
        }
    }

    private func unmatched(_ pattern: Glob, of subject: String, key: String, isExact: Bool = false) -> Unmatched? {
        func isMeant(_ series: Series) -> Bool {
            isExact ? series.description == pattern.pattern : pattern.matches(series)
        }
        guard !series.contains(where: isMeant), !heard.contains(where: isMeant) else { return nil }
        return Unmatched(
            subject: subject, text: "\(subject): \(key) \"\(pattern.pattern)\" matches no stored series so far"
        ) {
            renaming(of: pattern.pattern) ?? Self.question(NearestName.series(pattern.pattern, among: series))
        }
    }

    private static func question(_ name: String?) -> String? { name.map { "did you mean \"\($0)\"?" } }

    private func renaming(of pattern: String) -> String? {
        let metric = String(pattern.split(separator: "/").last ?? "")
        let rule = configuration.devices.lazy.flatMap(\.rules).first {
            $0.rename != nil && $0.pattern.pattern == metric
        }
        return rule?.rename.map { "a rule renames \(metric): use \"\($0)\"" }
    }

    private var alarms: [Unmatched] {
        configuration.monitoring.alarms.compactMap { alarm in
            // A derived series appears after its inputs, which have a condition of their own.
            let isDerived = configuration.monitoring.derived.contains {
                alarm.series.matches(Series(device: .derived, metric: $0.name))
            }
            return isDerived ? nil : unmatched(alarm.series, of: "alarm \(alarm.name)", key: "series")
        }
    }

    private var controls: [Unmatched] {
        configuration.monitoring.controls.compactMap { control in
            control.series.flatMap { unmatched(Glob($0), of: "control \(control.name)", key: "series", isExact: true) }
        }
    }

    private var comparisons: [(subject: String, comparison: Comparison)] {
        let relays = configuration.devices.flatMap { device in
            device.protections.comparisons.map { ("relay \(device.id)", $0) }
        }
        return relays
            + configuration.monitoring.alarms.flatMap { alarm in
                (alarm.when + alarm.unless).map { ("alarm \(alarm.name)", $0) }
            }
    }

    private var comparedSeries: [Unmatched] {
        comparisons.compactMap { unmatched(Glob($0.comparison.series), of: $0.subject, key: "series", isExact: true) }
    }

    private var derivedInputs: [Unmatched] {
        configuration.monitoring.derived.flatMap { rule in
            rule.inputs.compactMap { unmatched(Glob($0), of: "derived \(rule.name)", key: "input", isExact: true) }
        }
    }

    private var filters: [Unmatched] {
        // These series have no reading before the first command.
        let commanded = configuration.devices.filter(\.acceptsCommands).map {
            Series(device: DeviceID($0.id), metric: "command")
        }
        return configuration.uploads.flatMap { upload in
            [("only", upload.filter.only), ("except", upload.filter.except)].flatMap { key, patterns in
                // The device of the alarms has no series until the first one begins.
                patterns.filter {
                    !$0.pattern.hasPrefix(DeviceID.alarms.rawValue) && !commanded.contains(where: $0.matches)
                }
                .compactMap { unmatched($0, of: "upload \(upload.name)", key: key) }
            }
        }
    }

    /// Rules, paths and units of elements whose devices have sent something.
    private var deviceKeys: [Unmatched] {
        let byElement = Dictionary(grouping: series) { elements[$0.device] }
        return configuration.devices.flatMap { device -> [Unmatched] in
            guard let own = byElement[device.id] else { return [] }
            // After a restart, a stored device has no element until it sends again.
            let unassigned = device.isPattern ? byElement[nil] ?? [] : []
            let metrics = NearestName.metrics(of: own + unassigned)
            func check(_ key: String, _ name: String, isMatched: Bool) -> Unmatched? {
                if isMatched { return nil }
                return Unmatched(
                    subject: "device \(device.id)",
                    text: "device \(device.id): \(key) \"\(name)\" matches no stored metric so far"
                ) {
                    Self.question(NearestName.name(name, among: metrics))
                }
            }
            func isStored(_ metric: String) -> Bool {
                metrics.contains(device.rules.rule(for: metric)?.rename ?? metric)
            }
            let decoding = device.mqtt?.decoding ?? DecoderSettings()
            return device.rules.compactMap { rule in
                check(
                    "rule", rule.pattern.pattern,
                    isMatched: rule.rename.map(metrics.contains) ?? metrics.contains(where: rule.pattern.matches))
            }
                + decoding.paths.compactMap { check("path", $0.path, isMatched: isStored($0.metric ?? $0.path)) }
                + decoding.units.keys.sorted().compactMap { check("unit of", $0, isMatched: isStored($0)) }
        }
    }

    /// In a site, the relay may be on any board.
    private var commands: [Unmatched] {
        guard configuration.site == nil else { return [] }
        let devices = configuration.devices.filter(\.acceptsCommands).map(\.id)
        return configuration.monitoring.alarms.flatMap { alarm in
            Set([alarm.command.first, alarm.clearCommand.first].compactMap(\.self)).subtracting(devices).sorted().map {
                device in
                Unmatched(
                    subject: "alarm \(alarm.name)",
                    text: "alarm \(alarm.name): no device \"\(device)\" of this gateway accepts commands"
                ) {
                    Self.question(NearestName.name(device, among: devices))
                        ?? "give its [[device]] the key commands or mode = \"output\", unless another gateway has it"
                }
            }
        }
    }

    private var verbs: [Unmatched] {
        configuration.monitoring.alarms.flatMap { alarm in
            [alarm.command, alarm.clearCommand].compactMap { words in
                refusal(of: words).map { refusal in
                    Unmatched(
                        subject: "alarm \(alarm.name)",
                        text: "alarm \(alarm.name): device \(words[0]) would refuse its command: \(refusal)"
                    ) { "correct the command of the [[alarm]]" }
                }
            }
        }
    }

    /// - Parameter words: The device, the verb, and possibly an argument.
    private func refusal(of words: [String]) -> CommandRefusal? {
        guard words.count >= 2,
            let device = configuration.devices.first(where: { $0.acceptsCommands && $0.id == words[0] })
        else { return nil }
        let argument = words.dropFirst(2).first
        do throws(CommandRefusal) {
            if let output = device.mqtt?.commands {
                _ = try output.message(verb: words[1], argument: argument)
            } else if let taker = device.source.commandTaker {
                try taker.check(verb: words[1], argument: argument)
            } else {
                _ = try OutputAction(verb: words[1], argument: argument)
            }
            return nil
        } catch {
            return error
        }
    }

    private var uncrossedLimits: [Condition] {
        guard !booleans.isEmpty else { return [] }
        /// A wide pattern may include booleans beside the numbers that it is meant for.
        func boolean(where isMatched: (Series) -> Bool) -> Series? {
            let matched = series.filter(isMatched)
            return matched.allSatisfy(booleans.contains) ? matched.first : nil
        }
        let ofAlarms = configuration.monitoring.alarms.compactMap { alarm in
            boolean(where: alarm.matches).flatMap(alarm.uncrossableLimit(withBoolean:))
        }
        let ofControls = configuration.monitoring.controls.compactMap { control in
            boolean { $0.description == control.series }.flatMap(control.uncrossableLimit(withBoolean:))
        }
        return (ofAlarms + ofControls).conditions(.inputUnusable, others: { "\($0) more limits are never crossed" }) {
            Condition(.inputUnusable, $0.subject, $0.text, remedy: $0.remedy)
        }
    }

    private var unusableInputs: [Condition] {
        guard !texts.isEmpty else { return [] }
        let limits = configuration.monitoring.alarms.filter(\.hasThreshold).compactMap { alarm in
            // A wide pattern may include texts beside the numbers that it is meant for.
            let matched = series.filter(alarm.matches)
            let isBlind = matched.allSatisfy { texts[$0].map { alarm.number(of: $0) == nil } ?? false }
            return isBlind ? matched.first.map { ("alarm \(alarm.name)", $0) } : nil
        }
        let inputs = configuration.monitoring.derived.compactMap { rule in
            series.first { texts[$0] != nil && rule.inputs.contains($0.description) }.map {
                ("derived \(rule.name)", $0)
            }
        }
        let compared = comparisons.compactMap { subject, comparison in
            texts.first { $0.key.description == comparison.series && !comparison.accepts($0.value) }.map {
                (subject, $0.key)
            }
        }
        return (limits + inputs + compared).conditions(.inputUnusable, others: { "\($0) more rules get texts" }) {
            subject, series in
            Condition(.inputUnusable, subject, "\(subject) needs numbers, but \(series) has a string")
        }
    }
}
