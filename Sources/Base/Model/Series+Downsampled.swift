extension Series {
    /// The meaning of a downsampled reading for its window.
    package enum Statistic: String, Hashable, Sendable, CaseIterable {
        case min, max, mean, count, last
    }

    /// `METRIC@WINDOW.STATISTIC`; `nil` if that is too long for a metric.
    package func downsampled(_ statistic: Statistic, _ window: Duration) -> Series? {
        let name = "\(metric)@\(window.shortened).\(statistic.rawValue)"
        guard name.utf8.count <= Limits.metricNameBytes else { return nil }
        return Series(device: device, metric: name, unit: statistic == .count ? nil : unit)
    }

    /// `true` for such a name, and for the windows of an upload. Its readings are of the past, so they are not shown as
    /// the newest ones.
    package var isDownsampled: Bool { storage.isDownsampled }

    static func isDownsampled(metric: String) -> Bool {
        if isUploadWindow(metric: metric) { return true }
        guard let at = metric.utf8.lastIndex(of: UInt8(ascii: "@")) else { return false }
        let parts = metric[metric.utf8.index(after: at)...].split(separator: ".", omittingEmptySubsequences: false)
        return parts.count == 2 && parts[0].utf8.first.map { (48...57).contains($0) } == true
            && Statistic(rawValue: String(parts[1])) != nil
    }
}

extension Duration {
    /// `10min`, in the form of the option `--every`.
    package var shortened: String {
        let milliseconds = nanoseconds / 1_000_000
        for (size, unit) in [(86_400_000, "d"), (3_600_000, "h"), (60_000, "min"), (1000, "s")] as [(Int64, String)]
        where milliseconds % size == 0 {
            return "\(milliseconds / size)\(unit)"
        }
        return "\(milliseconds)ms"
    }
}
