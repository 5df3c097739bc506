// Pure.

/// Limits, each with its reason.
package enum SharedFeedLimits {
    /// Messages that a gateway remembers for others. Their bookkeeping takes about 100 B each, 3 MiB in all.
    package static let messages = 32_768
    /// Bytes of their topics and payloads, acceptable on a board with 512 MiB. At 100 B per message and 4,000
    /// messages/s the memory lasts for the 10 s in which a death is detected.
    package static let bytes = 4 << 20
    /// Reports that are kept for returning gateways: 512 KiB. More than most brokers queue for an absent client
    /// (mosquitto: 1,000 messages).
    package static let reports = 16_384
    /// Ids of messages that may be sent again after this gateway left them to others: as many as a broker may have
    /// unacknowledged by default.
    package static let seen = 4096
    /// Number of new reports that are sent without waiting for the interval. A gateway that has just begun to read may
    /// process the messages of many seconds at once, and die then.
    static let unreported: UInt64 = 64
    /// Messages with QoS 1 that must reach this gateway and their owners at the same time, one after the other, to show
    /// that the backlog is over. A single one may be an old message that matches the report about a repeat of its
    /// payload.
    static let matchesToEndBacklog = 16
    /// Reports in one frame: 52 KiB at most, well below the limit of the cluster's frames.
    static let frameReports = 2048
    /// Gateways whose progress is in one frame.
    static let frameProgress = 64
    /// Messages in one ``SharedFeedDirective/process(_:_:)``: a batch for one commit.
    static let takenAtOnce = 512
    /// Reports about messages that have not arrived yet: as many as an owner can be ahead in
    /// ``SharedFeedSettings/maxArrivalSkew``.
    static let earlyReports = 32_768
    /// Gateways whose progress is known; a cluster is smaller.
    static let absentees = 256
    /// Routes in one value of the gossiped state, which has 900 bytes.
    static let routesPerPage = 100
    /// Pages of an entry: 3,200 routes of one broker. Further routes are not shared.
    package static let pages = 32
}

/// Times, each with its reason.
package struct SharedFeedSettings: Sendable {
    /// Time for which a starting gateway searches for others before it assumes to be alone. A member that is found
    /// through a seed takes a second or two.
    package var discoveryTimeout: Duration = .seconds(10)
    /// Time after the first contact with another gateway until the announcements of all are assumed to have arrived.
    package var announcementTimeout: Duration = .seconds(3)
    /// Time between a gateway's announcement and its first messages: others may announce themselves at the same time.
    /// Also the pause of reports after lost frames.
    package var activationDelay: Duration = .seconds(2)
    /// Longest wait until the present gateways have handed over.
    package var handOverTimeout: Duration = .seconds(10)
    /// Longest time for which a message that a listening gateway has acknowledged delays its announcement.
    package var reportTimeout: Duration { max(handOverTimeout, overdueAge) }
    /// Longest loss of the connection to the broker before others take over.
    package var linger: Duration = .seconds(1)
    /// Interval between reports. After a death the messages of this interval and of the last commit are duplicated.
    package var reportEvery: Duration = .milliseconds(250)
    /// Interval at which a listening gateway requests reports. Others stop reporting four intervals after the last
    /// request.
    package var askEvery: Duration = .seconds(1)
    /// Age at which the next in rank processes a message that nobody has reported. Much longer than any commit and the
    /// detection of a death.
    package var takeoverAge: Duration { max(.seconds(60), commitWindow * 2) }
    /// Age at which a gateway that stops no longer expects a report: the owner has had its window and a slow commit.
    package var overdueAge: Duration { commitWindow + .seconds(3) }
    package var commitWindow: Duration = .seconds(1)
    /// Additional age for each further rank, so that not all gateways process the message.
    package var rankStep: Duration = .seconds(10)
    /// Time by which a message may reach its owner earlier than this gateway. An older report is about another message
    /// with the same content.
    package var maxArrivalSkew: Duration = .seconds(10)
    /// Age that a message may have while it waits for its acknowledgement: the longest commit window with the default
    /// keep-alive, and a commit. It comes again if the gateway dies meanwhile.
    package var unacknowledgedAge: Duration { max(.seconds(15), commitWindow) + .seconds(5) }
    /// A message that reached two gateways within this time was delivered to both when it was published.
    package var simultaneousArrivalSkew: Duration = .seconds(1)
    /// The link does not read while a batch waits. A longer wait than this distorts the arrival times of the messages
    /// that follow.
    package var stallThreshold: Duration = .milliseconds(500)
    /// Messages that arrived here less than this time before the hand-over may not have reached the earlier owners yet.
    package var handOverOverlap: Duration = .seconds(5)

    /// How long the broker keeps a session. No older message can come again.
    package var sessionExpiry: Duration = .seconds(7 * 86_400)

    package init() {}
}
