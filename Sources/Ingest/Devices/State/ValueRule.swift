package import Catalogue
package import Model

/// Converts, checks and thins out the values of the metrics that match a pattern, in the order of its members.
package struct ValueRule: Hashable, Sendable {
    package var pattern: Glob
    /// Numbers for texts, and for the flags `true` and `false`.
    package var map: [String: Double] = [:]
    package var scale = 1.0
    package var offset = 0.0
    package var loop: CurrentLoop?
    package var minimum: Double?
    package var maximum: Double?
    package var rename: String?
    package var unit: String?
    /// A number is stored if it differs from the last stored one by more than this; other values, if they differ.
    package var deadband: Double?
    package var minimumInterval: Duration?
    /// What the rule says about the meaning of the values. Its unit is also the one in which new values are stored.
    package var traits = SeriesTraits()

    package init(_ pattern: String) {
        self.pattern = Glob(pattern)
    }

    /// `nil` leaves it to the decoder.
    package var isSentOnChange: Bool? {
        get { traits.isSentOnChange }
        set { traits.isSentOnChange = newValue }
    }

    var changesValues: Bool { scale != 1 || offset != 0 || loop != nil || !map.isEmpty }

    /// `true` if the rule computes with the values, which says that they are numbers.
    var needsNumbers: Bool {
        let hasLimit = minimum != nil || maximum != nil
        return map.isEmpty && (changesValues || hasLimit || unit != nil)
    }

    /// Returns the fault of a current loop, if it has one. The value is then `bad`.
    @discardableResult
    func convert(_ measurement: inout Measurement) throws(Rejection) -> Rejection? {
        var loopDefect: Rejection?
        if measurement.typeHint != .declared, needsNumbers, pattern.pattern == measurement.metric {
            measurement.typeHint = .quantity
        }
        if let raw = try number(of: measurement) {
            if !map.isEmpty { measurement.typeHint = .declared }
            var number = raw.scaled(by: scale, offset: offset)
            // The device's unit is wrong for a scaled value.
            let scaledUnit = scale.magnitude == 1 ? measurement.unit : nil
            if let loop {
                let current = try CurrentLoop.milliamperes(number, unit: scaledUnit, of: measurement.metric)
                number = loop.value(at: current)
                // An input that ends at 20 mA shows a short circuit only by a value above `max`.
                loopDefect =
                    CurrentLoop.defect(at: current, of: measurement.metric)
                    ?? limitDefect(number, of: measurement.metric)
                if loopDefect != nil { measurement.quality = .bad }
            } else if let defect = limitDefect(number, of: measurement.metric) {
                throw defect
            }
            measurement.value = .number(number)
            measurement.unit = unit ?? (loop == nil ? scaledUnit : nil)
            if let target = traits.unit, let conversion = UnitConversion(from: measurement.unit, to: target) {
                measurement.value = .number(conversion(number))
                measurement.unit = target
            }
        }
        if let rename { measurement.metric = rename }
        return loopDefect
    }

    private func limitDefect(_ number: Double, of metric: String) -> Rejection? {
        if let minimum, number < minimum {
            return Rejection(.outOfRange, "\(excerpt(metric.utf8)): \(number) is below min = \(minimum)")
        }
        guard let maximum, number > maximum else { return nil }
        return Rejection(.outOfRange, "\(excerpt(metric.utf8)): \(number) is above max = \(maximum)")
    }

    /// The number that this rule converts to a stored one. A stored number in another unit is from before the rule.
    func reverted(_ stored: Double, unit storedUnit: String?) -> Double {
        guard let conversion = UnitConversion(from: storedUnit, to: unit) else { return stored }
        return (conversion(stored) - offset) / scale
    }

    private func number(of measurement: Measurement) throws(Rejection) -> Double? {
        switch measurement.value {
        case .number(let number): return number
        case .flag(let flag):
            // Decoders have turned words such as `ON` and `open` into flags already.
            return map.filter { PlainValue.flag($0.key.utf8) == flag }.min { $0.key < $1.key }?.value
        case .text(let text):
            if map.isEmpty { return nil }
            if let number = map[text] { return number }
            throw Rejection(.wrongType, "\(excerpt(measurement.metric.utf8)): \(excerpt(text.utf8)) is not in `map`")
        }
    }

    func reasonToDrop(_ reading: Reading, after last: Reading?) -> DropReason? {
        // A failure and its end must be known at once.
        guard let last, !reading.predates(last), (reading.quality == .bad) == (last.quality == .bad) else { return nil }
        // The time of a stale reading is that of its arrival: hours of a broker's queue come within a second.
        if let minimumInterval, reading.quality != .stale,
            .microseconds(abs(reading.timestamp.uptime.rawValue - last.timestamp.uptime.rawValue)) < minimumInterval
        {
            return .minInterval
        }
        return reading.quality == last.quality && isWithinDeadband(reading.value, of: last.value) ? .deadband : nil
    }

    func isWithinDeadband(_ value: Value, of last: Value) -> Bool {
        guard let deadband else { return false }
        guard case .number(let new) = value, case .number(let old) = last else { return value == last }
        return new.scaled(by: 1, offset: -old).magnitude <= deadband
    }
}

extension [ValueRule] {
    /// The rule with exactly this name, or else the first that matches.
    package func rule(for metric: String) -> ValueRule? {
        first { $0.pattern.pattern == metric } ?? first { $0.pattern.matches(metric) }
    }

    /// The rule of the metric that is stored under this name.
    package func rule(forStored metric: String) -> ValueRule? { first { $0.rename == metric } ?? rule(for: metric) }

    /// What the rules say about the metric that is stored under this name.
    package func traits(ofStored metric: String) -> SeriesTraits {
        guard let rule = rule(forStored: metric) else { return SeriesTraits() }
        var traits = rule.traits
        // Earlier readings without a unit have the same scale only if the rule has none.
        if rule.scale == 1, rule.offset == 0, rule.loop == nil { traits.impliedUnit = rule.unit }
        traits.unit = traits.unit ?? rule.unit
        if rule.isSentOnChange == true { traits.habit = .onChange }
        if rule.deadband != nil { traits.isSentOnChange = traits.isSentOnChange ?? true }
        return traits
    }

    /// `true` if a `deadband` or a `min_interval` applies to the metric that is stored under this name.
    package func dropsReadings(ofStored metric: String) -> Bool {
        guard let rule = rule(forStored: metric) else { return false }
        return rule.deadband != nil || rule.minimumInterval != nil
    }

    /// The name under which a metric is stored.
    func storedName(of metric: String) -> String { rule(for: metric)?.rename ?? metric }

    /// Returns the sample that these rules would convert to the last reading of a metric.
    ///
    /// - Parameter readings: The readings of one device, the oldest first.
    func lastSample(of metric: String, among readings: [Reading]) -> Sample? {
        let names = [storedName(of: metric), metric]
        guard let last = names.compactMap({ name in readings.last { $0.series.metric == name } }).first else {
            return nil
        }
        var value = last.value
        if case .number(let number) = value, let rule = rule(for: metric) {
            value = .number(rule.reverted(number, unit: last.series.unit))
        }
        return Sample(metric: metric, value: value, quality: last.quality, timestamp: last.timestamp)
    }

    /// Converts the values. Returns the rule of each that remains, or nothing if there are no rules.
    func apply(to decoded: inout Decoded) -> [ValueRule?] {
        if isEmpty { return [] }
        var applied: [ValueRule?] = []
        for var measurement in exchange(&decoded.measurements, with: []) {
            let rule = rule(for: measurement.metric)
            do throws(Rejection) {
                let defect = try rule?.convert(&measurement)
                if let defect { decoded.rejections.append(defect) }
                if rule?.loop != nil { decoded.loops.updateValue(defect, forKey: measurement.metric) }
                decoded.measurements.append(measurement)
                applied.append(rule)
            } catch {
                decoded.rejections.append(error)
                decoded.refused.append(rule?.rename ?? measurement.metric)
            }
        }
        decoded.missing = decoded.missing.map { path in
            PathSetting(path: path.path, metric: rule(for: path.metric ?? path.path)?.rename ?? path.metric)
        }
        return applied
    }
}

extension Double {
    /// `self × factor + offset` to 15 digits, so that 231 × 0.1 is 23.1 and not 23.100000000000001. Short decimals
    /// also take less space in the ring.
    package func scaled(by factor: Double, offset: Double = 0) -> Double {
        if factor == 1, offset == 0 { return self }
        let size = Swift.max((self * factor).magnitude, offset.magnitude)
        guard (1e-7..<1e14).contains(size) else { return self * factor + offset }
        var power = 1.0
        while size * power < 1e14 { power *= 10 }
        return ((self * factor + offset) * power).rounded() / power
    }

    /// The number that the sender of a 32-bit value meant: 23.1 and not 23.100000381469727.
    package init(decimal value: Float) { self = Double(value.description) ?? Double(value) }
}

extension [ValueRule] {
    /// `true` if a rule compares values with the last reading.
    package var mayDropValues: Bool { contains { $0.deadband != nil || $0.minimumInterval != nil } }
}
