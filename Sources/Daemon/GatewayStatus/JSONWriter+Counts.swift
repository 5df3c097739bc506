import GatewayCore
import Model

extension JSONWriter {
    /// An object with a member for each reason.
    mutating func counts(_ name: String, _ counts: ReasonCounts) {
        key(name)
        object { json in
            for entry in counts.entries { json.member(entry.reason, entry.count) }
        }
    }
}
