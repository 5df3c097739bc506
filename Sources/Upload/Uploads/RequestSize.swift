/// The number of readings that the receiver and `max_rate` allow in one request. ``SendWindow`` has the limit of the
/// link.
///
/// After a request that was too large, it is the size of the first part that is accepted. It doubles again only after
/// many full requests.
struct RequestSize: Hashable, Sendable {
    private(set) var limit: Int
    private let maximum: Int
    /// The limit stays until so many full requests were accepted.
    private var patience = 0
    private var nextPatience = 16

    /// A receiver whose limit stays then costs one refused request in this many.
    private static let maxPatience = 1024
    /// The seconds for which one request may use up a limited rate.
    private static let longestPause = 10

    init(_ settings: UploadSettings) {
        // A request beyond the rate delays the next one.
        let pause =
            settings.isMetered ? max(Int(settings.linger.components.seconds), Self.longestPause) : Self.longestPause
        let allowed =
            settings.readingsPerSecond.map {
                max($0, min(settings.isMetered ? .max : settings.chunkReadings, $0 * pause), 1)
            } ?? .max
        maximum = min(settings.chunkReadings * settings.chunksPerRequest, allowed)
        limit = maximum
    }

    mutating func accepted(_ count: Int) {
        guard count * 2 > limit, limit < maximum else { return }
        patience -= 1
        if patience <= 0 { limit = min(limit * 2, maximum) }
    }

    /// A part of a request that was too large is accepted.
    mutating func learn(_ count: Int) {
        guard count < limit else { return }
        limit = count
        patience = nextPatience
        nextPatience = min(nextPatience * 2, Self.maxPatience)
    }
}
