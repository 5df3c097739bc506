import Environment
import GatewayCore
import GatewaySetup
import Model
import RingLog
import TOMLConfiguration

// The member `ring` of ``StatusDocument``.
extension StatusDocument {
    func writeRing(to json: inout JSONWriter) {
        let statistics = core.ring.statistics
        json.object { json in
            let used = statistics.hotSegments + statistics.coldSegments
            let unusable = statistics.retiredSegments + statistics.setAsideSegments
            json.member("segments", statistics.freeSegments + used + unusable)
            json.member("free", statistics.freeSegments)
            json.member("hot", statistics.hotSegments)
            json.member("cold", statistics.coldSegments)
            json.member("bytes_written", statistics.bytesWritten)
            json.member("commits", statistics.commits)
            json.member("readings_stored", statistics.readingsStored)
            json.member("readings", statistics.readingsHeld)
            json.member("bytes_per_reading", number: statistics.bytesHeldPerReading)
            json.member("damaged", statistics.damaged)
            json.member("restored", statistics.restored)
            json.member("lost", statistics.lost)
            json.key("scrub")
            writeScrub(to: &json)
            json.member("expired", statistics.expired)
            json.member("pending_percent", core.maintenance.pendingPercent)
            json.key("downsampling")
            writeDownsampling(to: &json)
            json.member("set_aside", statistics.setAsideSegments)
            json.member("retired", statistics.retiredSegments)
            json.key("retired_segments")
            json.array { json in
                for retired in core.maintenance.retired {
                    json.object { json in
                        json.member("segment", retired.segment)
                        json.member("reason", retired.reason)
                    }
                }
            }
            json.member("memory_only", statistics.memoryOnlyReason != nil)
            json.member("oldest_t", statistics.oldest?.rawValue)
            json.list("recovery", recovery)
            json.key("wear")
            writeWear(to: &json)
        }
    }

    private func writeScrub(to json: inout JSONWriter) {
        guard let scrub = core.maintenance.scrub else { return json.null() }
        json.object { json in
            json.member("interval_s", number: scrub.interval.inSeconds)
            json.member("passes", scrub.passes)
            json.member("segments", scrub.segmentsRead)
            json.member("bytes", scrub.bytesRead)
            json.member("damaged", scrub.damaged)
        }
    }

    private func writeDownsampling(to json: inout JSONWriter) {
        guard let downsampling = core.maintenance.downsampling else { return json.null() }
        json.object { json in
            json.member("window_s", number: downsampling.window.inSeconds)
            json.member("segments", downsampling.segments)
            json.member("readings_taken", downsampling.taken)
            json.member("readings_given", downsampling.given)
        }
    }

    private func writeWear(to json: inout JSONWriter) {
        let wear = core.wear(now: now)
        let endurance = configuration.current.storage.cardEndurance?.rawValue
        json.object { json in
            json.member("bytes", Int(wear.bytes))
            json.member("syncs", Int(wear.syncs))
            json.member("running_s", Int(wear.seconds))
            json.member("bytes_per_day", number: wear.bytesPerDay?.rounded())
            json.member("card_bytes_per_day", number: cardBytesPerDay?.rounded())
            json.member("card_endurance_bytes", endurance)
            json.member(
                "card_years", number: endurance.flatMap({ wear.years(endurance: $0, cardBytesPerDay: cardBytesPerDay) })
            )
        }
    }
}
