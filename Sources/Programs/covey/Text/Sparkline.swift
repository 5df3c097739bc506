/// Values as a row of bars, one column each.
enum Sparkline {
    private static let bars: [Character] = ["▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"]

    /// Scales the bars from the lowest to the highest value, or to the ends of `range`. Constant values are a low line.
    /// Fewer than two values give no bars, because they show no trend.
    static func text(_ values: [Double], in range: ClosedRange<Double>? = nil) -> String {
        let values = values.filter(\.isFinite)
        guard values.count > 1, let least = range?.lowerBound ?? values.min(),
            let most = range?.upperBound ?? values.max()
        else { return "" }
        // Halved before the subtraction, so that the largest numbers do not overflow.
        let span = most / 2 - least / 2
        return String(
            values.map { value in
                let height = span > 0 ? (value / 2 - least / 2) / span : 0
                return bars[Int(min(max(height * 8, 0), 7))]
            })
    }
}
