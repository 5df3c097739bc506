package import Model
import Settings

/// `[storage]`.
package struct StorageConfiguration: Hashable, Sendable {
    /// A whole number of segments of 4 MiB, at least 8.
    package var ringSize: ByteCount
    @Incidental private var isRingSizeDeclared: Bool = false
    /// The limit for the index of the history.
    package var indexSize: ByteCount
    /// How long a reading may wait for its sync, unless its device has another setting. With zero it is synced at once.
    package var commitWindow: Duration
    /// How many gateways must store a reading before it is acknowledged.
    package var acks: Int
    package var whenFull: WhenFull
    /// With ``WhenFull/downsample``: the window whose readings are replaced by min, max, mean and count.
    package var downsampleWindow: Duration
    /// How long readings wait for a trusted clock before they are uploaded as `clock-unsynced`.
    package var clockWait: Duration
    /// Maximum age of readings that all required sinks have accepted. With `nil` they are kept until their space is
    /// needed.
    package var keep: Duration?
    /// For how long hourly statistics are kept; zero turns them off.
    package var statisticsKeep: Duration
    package var statisticsSize: ByteCount
    /// Within this time, the whole ring is read once to detect damaged data. Zero turns this off.
    package var scrubInterval: Duration
    /// Total amount of data that may be written to the card, according to its manufacturer; `nil` if unknown.
    package var cardEndurance: ByteCount?

    /// The policy when readings that are not yet uploaded fill the ring. Raw values are the words of the configuration.
    package enum WhenFull: String, Hashable, Sendable, CaseIterable {
        case dropOldest = "drop-oldest"
        case rejectNew = "reject-new"
        case downsample
    }
}

extension StorageConfiguration {
    private static let segmentBytes: Int64 = 4 << 20

    /// Losing more than a minute of readings would not count as durable.
    static var window: ValueType<Duration> { .duration(.zero ... .seconds(60), zero: "sync") }

    /// With fewer than eight segments there is no space to merge and to evict whole ones.
    private static let smallestRing: ByteCount = .mebibytes(32)

    /// Returns the size that the ring is to have on a disk. The default leaves as much for the index as it takes, and
    /// as much again for the system.
    ///
    /// - Parameter ringBytes: What the ring has already.
    package func ringSize(freeBytes: Int, ringBytes: Int) -> ByteCount {
        guard !isRingSizeDeclared else { return ringSize }
        let share = Int64(freeBytes / 3 + ringBytes / 3) / Self.segmentBytes * Self.segmentBytes
        return ByteCount(
            min(
                ringSize.rawValue,
                max(share, Int64(ringBytes) / Self.segmentBytes * Self.segmentBytes, Self.smallestRing.rawValue)))
    }

    init(_ table: TableReader) {
        let size = table.value(
            "ring_size", .size(Self.smallestRing ... .mebibytes(1 << 20)), default: .mebibytes(1024),
            "The size of the ring, rounded down to a multiple of 4 MiB. It is allocated at the first start. The default takes at most a third of the free space. `covey check` shows how long an outage it covers."
        )
        let wholeSegments = ByteCount(size.rawValue / Self.segmentBytes * Self.segmentBytes)
        table.show("ring_size", TOMLText.quoted(TOMLText.exact(wholeSegments)))
        ringSize = wholeSegments
        isRingSizeDeclared = table.has("ring_size")
        indexSize =
            table.optional(
                "index_size", .size(ByteCount(0) ... .mebibytes(1 << 20)), unset: "as `ring_size`",
                "The maximum size of the index that speeds up charts and queries. Older readings can still be queried, but more slowly. A value below 16 MiB disables the index."
            ) ?? wholeSegments
        commitWindow = table.value(
            "commit_window", Self.window, default: .seconds(1),
            "The maximum time before a reading is synced to disk. A power cut can lose the readings of this period, unless their source resends them. A longer window reduces SD card wear."
        )
        acks = table.value(
            "acks", .integer(1...16), default: 1,
            "How many gateways of the cluster must store a reading before it is acknowledged. If fewer can store it, those are enough."
        )
        whenFull = table.value(
            "when_full", .choice, default: .dropOldest,
            "What happens when the ring is full of readings that have not been uploaded.")
        let downsamples = whenFull == .downsample
        // Windows below a second save little space, and above a day they keep little information.
        let usualWindow = Duration.seconds(600)
        downsampleWindow =
            table.when(downsamples || table.has("downsample_window"), #"with when_full = "downsample""#) {
                table.value(
                    "downsample_window", .duration(.seconds(1) ... .seconds(86_400)), default: usualWindow,
                    "Old readings are replaced by the min, max, mean and count of each window, with names such as `temperature@10min.mean`."
                )
            } ?? usualWindow
        // NTP usually answers within seconds after the network is up, or not for a long time.
        clockWait = table.value(
            "clock_wait", .duration(.zero ... .seconds(86_400)), default: .seconds(30),
            "How long readings wait for a trusted time before they get the quality `clock-unsynced`.")
        keep = table.optional(
            "keep", .duration(.seconds(1) ... .seconds(3650 * 86_400)), unset: "until the space is needed",
            "The age at which uploaded readings are removed.")
        statisticsKeep = table.value(
            "statistics_keep", .duration(.seconds(86_400) ... .seconds(36_600 * 86_400), zero: "off"),
            default: .seconds(3660 * 86_400),
            "How long hourly statistics are kept, independently of `keep`. They are deleted in blocks of six weeks."
        )
        statisticsSize = table.value(
            "statistics_size", .size(.mebibytes(1) ... .mebibytes(1 << 16)), default: .mebibytes(512),
            "The maximum size of the hourly statistics. When it is reached, the oldest are deleted early.")
        // Often enough to find damaged data while peers still have copies. Reading 1 GiB in a week is 2 KB/s.
        scrubInterval = table.value(
            "scrub_interval", .duration(.seconds(1) ... .seconds(365 * 86_400), zero: "off"),
            default: .seconds(7 * 86_400),
            "How often the whole ring is read to find and repair damage.")
        cardEndurance = table.optional(
            "card_endurance", .size(ByteCount(1_000_000_000)...ByteCount(100_000_000_000_000_000)), unset: "not known",
            "The SD card's rated write endurance (TBW). If it is set, `covey status` shows the card's remaining life.")
        if acks > 1, !table.document.has("cluster") {
            table.findings.note(
                at: table.keyPosition("acks"), "`acks` = \(acks) has no effect without [cluster]",
                suggestion: "there are no peers to wait for")
        }
        if table.has("downsample_window"), !downsamples {
            table.findings.note(
                at: table.keyPosition("downsample_window"), "`downsample_window` has no effect",
                suggestion: "write `when_full` = \"downsample\" as well")
        }
    }
}
