package import Environment
package import Model

/// A message for a device, with the decoder of its route and the time of its arrival.
package struct RoutedMessage: Sendable {
    package let message: Message
    package let decoder: any Decoder
    package let timestamp: Timestamp
    /// `true` if the broker had queued the message while the gateway was offline: its values are older than its
    /// arrival.
    package let isQueued: Bool
    /// The time from ``timestamp`` to its arrival here, if the broker has said when it got the message. Otherwise
    /// ``timestamp`` is that arrival.
    package let delay: Duration?
    /// Those of the message's `[[device]]` element.
    package let rules: [ValueRule]
    /// The uptime at which this gateway has taken the message over. Until then, peers may have stored others.
    package var takenOverAt: Microseconds?
    /// When the broker got a retained message, if that has a stamp.
    package var retainedSince: Timestamp?
    /// Returns `true` for a metric whose value another device stores. Here it is only a sign of life.
    package var isStoredElsewhere: (@Sendable (String) -> Bool)?
    /// See ``TopicRoute/isImplied``.
    package var isImplied: Bool = false
    /// `true` if its bridge has just started, and may be sending the states from its cache.
    package var mayBeReplay: Bool = false
    /// The uptime at which the sender has said `online`, if it was no device yet.
    package var bornAt: Microseconds?
    /// The index of this message in the batch of its link.
    package var place: Int = 0

    package init(
        message: Message, decoder: any Decoder, timestamp: Timestamp, isQueued: Bool = false, delay: Duration? = nil,
        rules: [ValueRule] = []
    ) {
        self.delay = delay
        self.rules = rules
        self.message = message
        self.decoder = decoder
        self.timestamp = timestamp
        self.isQueued = isQueued
    }

    /// `true` if it is older than ``timestamp``, by an unknown time.
    var isUndated: Bool { isQueued && delay == nil }
}

/// An event that users should see, reported once when it begins.
package enum DeviceNotice: Hashable, Sendable, CustomStringConvertible {
    /// The metric continues as a new series; `nil` for no unit.
    case unitChanged(metric: String, from: String?, to: String?)
    /// No reading for longer than the expected interval.
    case stale(silentFor: Duration)
    /// A reading arrived from a stale device.
    case fresh
    /// A configured path was in none of the first messages.
    case missing(path: String, messages: Int)
    /// A text that can be read as two different numbers: `1,234`.
    case ambiguousNumber(metric: String, text: String)
    /// Messages of one device come from different senders.
    case severalSenders(metric: String)
    /// A series has values from this origin and from another.
    case severalOrigins(metric: String, origin: String)
    /// A configured path may mean the element at its position, or the `other` one.
    case ambiguousPath(NumberedPath, other: String)
    /// A new element of a list continues the series of one that has left.
    case elementReplaced(series: String, former: String, new: ElementName)
    /// A new probe continues the series of a missing one.
    case probeReplaced(name: String, old: String, new: String)
    /// A new probe has another series than its device's name for it says.
    case probeAdded(id: String, series: String)
    /// A logger's header lacks a name of `columns`, and has another of them in its place.
    case unclearHeader
    /// Values that do not fit the type of their series go to another.
    case otherType(metric: String, sibling: String)

    package var isAboutPath: Bool { if case .ambiguousPath = self { true } else { self == .unclearHeader } }

    /// One line, with the action to take if there is one.
    package var description: String {
        switch self {
        case .unitChanged(let metric, let from, let to):
            "the unit of \(metric) changed from \(from ?? "none") to \(to ?? "none"); new readings go to a new series"
        case .stale(let duration): "stale: no reading for \(duration.text)"
        case .fresh: "sending readings again"
        case .missing(let path, let messages):
            "\(place(path.utf8)) was not in any of \(messages) messages: compare `paths` with what the device sends"
        case .ambiguousNumber(let metric, let text):
            "\(metric) is stored as text: the comma in \(excerpt(text.utf8)) may separate decimals or thousands; "
                + "make the sender use a decimal point"
        case .severalSenders(let metric):
            "several senders share its series, as `\(metric)` differs between messages: "
                + "to make each sender a device, set id = \"{device}\" and device_path = \"\(metric)\""
        case .severalOrigins(let metric, let origin):
            "several senders share the series \(metric), the latest is \(excerpt(origin.utf8)): "
                + "use {device} in `id`, or {metric} in `topic`"
        case .ambiguousPath(let path, let other):
            "the path \(path.path) reads \(path.byName), but may mean \(other): write one of these in `paths`, "
                + "or \(path.byPosition) for whichever element has that position"
        case .elementReplaced(let series, let former, let new):
            "\(excerpt(new.selector.utf8)) continues the series \(series) of \(excerpt(former.utf8)): "
                + "reload if it replaces that one, or select the elements in `paths`"
        case .probeReplaced(let name, let old, let new):
            "the probe \(excerpt(new.utf8)) replaces \(excerpt(old.utf8)), and continues the series of \(name)"
        case .probeAdded(let id, let series):
            "the probe \(excerpt(id.utf8)) starts the series \(series); covey devices assign can give it another"
        case .unclearHeader:
            "its header has a name of `columns` in another place, and lacks others, so the order of `columns` applies"
        case .otherType(let metric, let sibling):
            "values of \(metric) that have another type than that series are stored as \(sibling)"
        }
    }
}

/// The newest rejection since the last report, for the log.
package struct RejectionReport: Hashable, Sendable {
    package let rejection: Rejection
    /// Number of other rejections since the last report.
    package let suppressed: Int
}

/// The result of processing one batch of input.
package struct DeviceOutcome: Sendable {
    /// The readings of all inputs, in the order of the inputs.
    package internal(set) var readings: [Reading] = []
    /// For each input (a message or a sample), the index in `readings` after its last reading.
    package internal(set) var ends: [Int] = []
    /// The counts of this batch only, to be added to the totals.
    package internal(set) var counts = DeviceCounts()
    package internal(set) var notices: [DeviceNotice] = []
    package internal(set) var sourceReports: [SourceReport] = []
    /// Set when a rejection of this device should be logged.
    package internal(set) var report: RejectionReport?
    /// The last rejection of this batch.
    package internal(set) var rejection: Rejection?
    /// The first rejections of the message that is being processed.
    var rejections: [Rejection] = []

    /// The readings of the input at `index`, which must be stored together or not at all.
    package func readings(ofInput index: Int) -> ArraySlice<Reading> {
        readings[(index == 0 ? 0 : ends[index - 1])..<ends[index]]
    }
}

/// The state of a device, for display.
package struct DeviceStatus: Sendable {
    package let id: DeviceID
    /// Totals since the device was created.
    package let counts: DeviceCounts
    /// The last reading of each series, in the order of the series.
    package let latest: [Reading]
    package let seriesCount: Int
    /// Set while the device is stale.
    package let staleSince: MonotonicInstant?
    package let lastReadingAt: MonotonicInstant?
    package let lastRejection: Rejection?
    package let lastRejectionAt: MonotonicInstant?
}

/// What may need attention at a device.
package struct DeviceHealth: Sendable {
    package let lastRejection: Rejection?
    /// See ``DeviceState/unreadable``.
    package let isUnreadable: Bool
    /// `true` if the device has given a value since the gateway started.
    package let hasDecoded: Bool
    /// Number of messages that gave neither a value nor a rejection.
    package let emptyMessages: Int
    /// `true` if it has been silent for longer than its expected interval.
    package let isStale: Bool
    /// The last sign of life here, and the last that a peer has reported; `nil` if there was none since the start.
    package let activeAt: MonotonicInstant?
    package let activeOnPeerAt: MonotonicInstant?
    /// Set if several senders share a series, or if a path is ambiguous.
    package let mixing: DeviceNotice?
    /// The fault of a current loop whose last value is `bad`.
    package var failedLoop: Rejection?
    /// The last replacement of a probe since the start.
    package var replacedProbe: (notice: DeviceNotice, at: MonotonicInstant)?
    /// The last retained boolean `state`, and when it has arrived. A bridge says by it whether it is online.
    package var retainedState: (isOnline: Bool, time: UnixTime)?
}
