import Model

/// Selects the MQTT version of the next attempt. Pure.
///
/// Only MQTT 5 carries stamps. So a broker that has once accepted it is asked for it at each connection, and gets 3.1.1
/// only if it says that it needs that.
struct ProtocolChoice: Sendable {
    /// Number of closed connections without an answer before the other version is tried. Some old brokers close the
    /// connection instead of refusing MQTT 5, but a single case may be a coincidence.
    static let closesBeforeFallback = 2

    private let wanted: MQTTVersion
    private var silentCloses = 0
    private var hasAcceptedVersion5: Bool
    private(set) var next: MQTTVersion

    init(_ wanted: MQTTVersion, lastVersion: MQTTVersion? = nil) {
        self.wanted = wanted
        hasAcceptedVersion5 = wanted == .automatic && lastVersion == .version5
        next = wanted == .version311 ? .version311 : .version5
    }

    mutating func connected() {
        silentCloses = 0
        if next == .version5 { hasAcceptedVersion5 = true }
        if hasAcceptedVersion5 { next = .version5 }
    }

    /// Records an attempt that failed before the broker had accepted it. Returns `true` if ``next`` should be tried at
    /// once.
    mutating func failed(_ failure: LinkFailure) -> Bool {
        guard wanted == .automatic else { return false }
        switch (next, failure.code) {
        case (.version5, .protocolVersion), (.version5, .protocolError):
            next = .version311
            return true
        case _ where hasAcceptedVersion5:
            next = .version5
            return false
        case (_, .lost):
            silentCloses += 1
            if silentCloses >= Self.closesBeforeFallback {
                silentCloses = 0
                next = next == .version5 ? .version311 : .version5
            }
            return false
        case (.version311, .protocolVersion), (.version311, .protocolError):
            next = .version5
            return false
        default:
            return false
        }
    }
}
