import Model

/// Gives values the quality that their sender states beside them: `{"value":0,"quality":"bad"}`, Kepware's `"q":false`,
/// and the `StatusCode` of OPC UA.
enum StatedQuality {
    static func apply(to all: inout [Measurement]) {
        for index in all.indices {
            let word: String
            switch all[index].value {
            case .flag(false): word = "bad"
            case .text(let text): word = text.prefix(9).lowercased()
            default: continue
            }
            guard ["bad", "uncertain", "stale"].contains(where: word.hasPrefix) else { continue }
            let stated = all[index]
            let name = stated.metric.lowercased()
            guard
                let key = ["q", "quality", "statuscode.symbol", "is_valid"].first(where: {
                    name == $0 || name.hasSuffix("." + $0)
                })
            else { continue }
            let names = ["v", "value"].map { name.dropLast(key.count) + $0 }
            // Its value is a member of the same object.
            for other in all.indices.clamped(to: index - 8..<index + 8)
            where names.contains(all[other].metric.lowercased()[...]) && all[other].deviceTime == stated.deviceTime
                && all[other].timing == stated.timing
            {
                all[other].quality = word.hasPrefix("stale") ? .stale : .bad
            }
        }
    }
}
