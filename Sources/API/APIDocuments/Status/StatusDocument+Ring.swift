package import Model

extension StatusDocument {
    /// The state of the ring. ``RingDocument`` has its contents.
    package struct Ring: Document {
        package var segments = 0
        package var free = 0
        package var hot = 0
        package var cold = 0
        package var bytesWritten = 0
        package var commits = 0
        package var readingsStored = 0
        package var readings = 0
        package var bytesPerReading: Double?
        package var damaged = 0
        package var restored = 0
        package var lost = 0
        package var scrub: Scrub?
        package var expired = 0
        package var pendingPercent = 0
        package var downsampling: Downsampling?
        package var setAside = 0
        package var retired = 0
        package var retiredSegments: [RetiredSegment] = []
        package var isMemoryOnly = false
        package var oldest: UnixTime?
        package var recovery: [String] = []
        package var wear = Wear()

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("segments", &segments)
            member("free", &free)
            member("hot", &hot)
            member("cold", &cold)
            member("bytes_written", &bytesWritten)
            member("commits", &commits)
            member("readings_stored", &readingsStored)
            member("readings", &readings, "Those on the disk, with the copies for peers")
            member("bytes_per_reading", &bytesPerReading)
            member("damaged", &damaged, "Readings that were found damaged since the start")
            member("restored", &restored, "Own ones among them that peers have restored")
            member("lost", &lost, "Own readings that are damaged and not restored")
            member("scrub", &scrub, "Null if the ring is not scrubbed")
            member("expired", &expired, "The readings that keep has removed since the start")
            member("pending_percent", &pendingPercent, "The share of the ring that is not uploaded yet")
            member("downsampling", &downsampling)
            member("set_aside", &setAside)
            member("retired", &retired)
            member("retired_segments", &retiredSegments)
            member("memory_only", &isMemoryOnly)
            member("oldest_t", &oldest)
            member("recovery", &recovery, "The findings of the start")
            member("wear", &wear)
        }
    }

    package struct Scrub: Document {
        package var interval = 0.0
        package var passes = 0
        package var segments = 0
        package var bytes = 0
        package var damaged = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("interval_s", &interval)
            member("passes", &passes)
            member("segments", &segments)
            member("bytes", &bytes)
            member("damaged", &damaged)
        }
    }

    package struct Downsampling: Document {
        package var window = 0.0
        package var segments = 0
        package var readingsTaken = 0
        package var readingsGiven = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("window_s", &window)
            member("segments", &segments)
            member("readings_taken", &readingsTaken, "The readings that were replaced")
            member("readings_given", &readingsGiven, "The summaries that replace them")
        }
    }

    package struct RetiredSegment: Document {
        package var segment = 0
        package var reason = ""

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("segment", &segment)
            member("reason", &reason)
        }
    }

    /// What is written to the card.
    package struct Wear: Document {
        package var bytes = 0
        package var syncs = 0
        package var runningTime = 0
        package var bytesPerDay: Double?
        package var cardBytesPerDay: Double?
        package var cardEnduranceBytes: Int?
        package var cardYears: Double?

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("bytes", &bytes)
            member("syncs", &syncs)
            member("running_s", &runningTime)
            member("bytes_per_day", &bytesPerDay, "Those of the ring")
            member("card_bytes_per_day", &cardBytesPerDay, "With the file system and other programs")
            member("card_endurance_bytes", &cardEnduranceBytes)
            member("card_years", &cardYears)
        }
    }
}
