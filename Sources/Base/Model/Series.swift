/// One measured quantity of a device. Another unit makes another series.
///
/// Each reading has a series, and many tables look it up. So a series is one reference, and what follows from its names
/// is computed once. Making one allocates: keep it for all of its readings.
package struct Series: Sendable {
    final class Storage: Sendable {
        let device: DeviceID
        let metric: String
        let unit: String?
        let hash: Int
        let isDownsampled: Bool

        init(device: DeviceID, metric: String, unit: String?) {
            self.device = device
            self.metric = metric
            self.unit = unit
            var hasher = Hasher()
            hasher.combine(device)
            hasher.combine(metric)
            hasher.combine(unit)
            hash = hasher.finalize()
            isDownsampled = Series.isDownsampled(metric: metric)
        }

        func hasSameNames(as other: Storage) -> Bool {
            device == other.device && metric == other.metric && unit == other.unit
        }
    }

    let storage: Storage

    package init(device: DeviceID, metric: String, unit: String? = nil) {
        storage = Storage(device: device, metric: metric, unit: unit)
    }

    package var device: DeviceID { storage.device }
    /// Dotted path of the quantity, such as `DS18B20.Temperature`; 1 to ``Limits/metricNameBytes`` bytes.
    package var metric: String { storage.metric }
    /// Unit from the source or the configuration, such as `°C`; `nil` if unknown.
    package var unit: String? { storage.unit }
}

extension Series: Hashable, Comparable {
    package static func == (left: Series, right: Series) -> Bool {
        if left.storage === right.storage { return true }
        return left.storage.hash == right.storage.hash && left.storage.hasSameNames(as: right.storage)
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(storage.hash) }
    package func _rawHashValue(seed: Int) -> Int { UInt64(truncatingIfNeeded: storage.hash).tableHash(seed: seed) }

    package static func < (left: Series, right: Series) -> Bool {
        (left.device, left.metric, left.unit ?? "") < (right.device, right.metric, right.unit ?? "")
    }
}

extension Series: CustomStringConvertible {
    /// `device/metric`, the form that a ``Glob`` matches.
    package var description: String { device.rawValue + "/" + metric }
}
