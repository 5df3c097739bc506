extension Duration {
    var wholeSeconds: Duration { .seconds(components.seconds) }

    var roundedUpToSeconds: Duration { .seconds(components.seconds + (components.attoseconds > 0 ? 1 : 0)) }

    /// The duration as people say it: in seconds up to two minutes, in minutes up to two hours, and then in hours.
    var wholeUnits: Duration {
        let seconds = components.seconds
        let unit: Int64 =
            switch seconds {
            case ..<120: 1
            case ..<7200: 60
            default: 3600
            }
        return .seconds(seconds / unit * unit)
    }
}
