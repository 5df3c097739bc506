import Devices
import Model

extension [Entity] {
    /// Reads `tasmota/discovery/MAC/config`. Devices and metrics have the names that the decoder `tasmota` gives them.
    init(tasmota json: JSONValue) throws(Rejection) {
        let prefixes = json["tp"]?.elements.map(\.plain) ?? []
        guard prefixes.count == 3, !json.text("t").isEmpty, !json.text("ft").isEmpty else {
            throw Rejection(.missingPath, "the announcement lacks t, ft or tp")
        }
        func topic(_ prefix: Int, _ last: String) -> String {
            let parts = [
                "%prefix%": prefixes[prefix], "%topic%": json.text("t"), "%hostname%": json.text("hn"),
                "%id%": json.text("mac"),
            ]
            let full = parts.sorted { $0.key < $1.key }.reduce(json.text("ft")) { text, part in
                String(text.prefix(256)).split(separator: part.key, omittingEmptySubsequences: false).joined(
                    separator: String(part.value.prefix(128)))
            }
            return (full.hasPrefix("/") ? "/" : "")
                + (full.filter { $0 != "#" }.split(separator: "/") + [last[...]]).joined(separator: "/")
        }
        let words = json["state"]?.elements.map(\.plain) ?? []
        let states = words.count >= 2 ? [words[1], words[0]] : ["ON", "OFF"]
        var sources = [
            ("", Entity.Source(topic: topic(2, "SENSOR"))),
            (
                "LWT",
                Entity.Source(
                    topic: topic(2, "LWT"),
                    states: [json["onln"]?.string ?? "Online", json["ofln"]?.string ?? "Offline"],
                    isOfSleeper: json["dslp"]?.integer == 1)
            ),
        ]
        let relays = (json["rl"]?.elements ?? []).prefix(32).enumerated().filter { $0.element.integer ?? 0 > 0 }.map {
            "POWER\($0.offset + 1)"
        }
        // The only relay is POWER, or POWER1 with SetOption26.
        let names = relays == ["POWER1"] ? [("POWER", "POWER"), ("POWER", "POWER1")] : relays.map { ($0, $0) }
        for (metric, name) in names {
            sources.append((metric, Entity.Source(topic: topic(1, name), member: name, states: states)))
            sources.append((metric, Entity.Source(topic: topic(2, "STATE"), path: [name], states: states)))
        }
        self = sources.map { Entity(device: json.text("t"), metric: $0, source: $1, deviceIdentity: json.text("mac")) }
    }

    /// Devices with one `Topic` may still differ in their `FullTopic`.
    var distinctTasmotaDevices: [Entity] {
        let topics = Dictionary(grouping: filter(\.metric.isEmpty), by: \.device).mapValues {
            Set($0.map(\.topic)).count
        }
        var seen: Set<Entity.Source> = []
        return filter { seen.insert($0.source).inserted }.map { entity in
            var entity = entity
            if topics[entity.device] ?? 0 > 1 {
                entity.device = Sender.qualified(entity.device, by: entity.deviceIdentity)
            }
            return entity
        }
    }
}
