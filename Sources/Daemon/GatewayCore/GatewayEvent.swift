package import Environment
package import LogFormat
package import Model
package import RingLog
package import Uploads

/// Identifies the request of a source for an acknowledgement: ``GatewayDirective/acknowledge(_:)`` follows when
/// everything that came with it is durable.
package struct Ticket: Hashable, Comparable, Sendable {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }

    package static func < (left: Ticket, right: Ticket) -> Bool { left.rawValue < right.rawValue }
}

/// The input of one source: readings, the marks by which redeliveries are found, and counts.
package struct Submission: Sendable {
    /// Each entry is stored completely or not at all.
    package var entries: [Entry]
    /// Counts of messages that gave no reading, by stream. `received` includes these messages, but not the readings of
    /// ``entries``.
    package var counts: [(device: DeviceID, counts: StreamCounts)]
    /// How long the readings may wait for others to share a block with. Zero for a source that is waiting already.
    package var window: Duration
    package var ticket: Ticket?

    package init(
        entries: [Entry], counts: [(device: DeviceID, counts: StreamCounts)] = [], window: Duration,
        ticket: Ticket? = nil
    ) {
        self.entries = entries
        self.counts = counts
        self.window = window
        self.ticket = ticket
    }
}

/// The input of ``GatewayCore``.
package enum GatewayEvent: Sendable {
    case submitted(Submission)
    case written(WritePlan.ID, Result<Void, DiskError>)
    case maintained(MaintenanceResult)
    /// `devices`: the devices of the readings that were sent; `nil` if they could not be read.
    case sent(sink: Int, SendID, SendOutcome, BatchDevices? = nil)
    /// A person has had refused readings of the sink sent again, or has given them up.
    case refusalsResolved(sink: Int, RefusalResolution)
    /// No reading waits for more before its upload.
    case flush
    /// The readings of a send could not be read. `missing` are those that are lost.
    case unreadable(sink: Int, SendID, LogID, missing: [Gap], damage: [DamagedRange])
    case tallied(TallyResult)
    /// So much was written to the index of the history, which wears the same card.
    case indexWritten(bytes: Int)
    /// A query or an upload found damage.
    case damageFound([DamagedRange])
    /// An upload found places that the disk does not give, though it gives others.
    case unreadFound([DamagedRange])
    /// The wall clock is synchronized. The anchor corrects earlier timestamps of this boot.
    case clockTrusted(ClockAnchor)
    /// Readings that were measured before may be evicted once every required sink has them.
    case expire(before: UnixTime)
    /// A reload has added an upload. It becomes the last of ``GatewayCore/sinks``.
    case sinkAdded(GatewayCore.SinkSetup, SinkID)
    /// A reload has removed the upload with this index. Its sends must not be answered any more, and later indexes
    /// decrease.
    case sinkRemoved(Int)
    /// The site has this name from now on. A log that records another one ends.
    case siteNamed(String?)
    /// A broker has lost the session of this gateway, so its message ids begin anew.
    case sessionLost(String)
    /// The reader of a broker has news about its stamps.
    case stamps(StampUpdate, broker: String)
    /// From a peer, or from anyone who pretends to be one.
    case datagram([UInt8], from: PeerAddress)
    /// The next message on a stream of that peer, complete and in order.
    case frame([UInt8], from: PeerAddress)
    /// A stream to that peer could not be opened, or has broken. Frames may be lost.
    case unreachable(PeerAddress)
    /// Addresses that may lead to the cluster; they replace the earlier ones.
    case seeds([PeerAddress])
    /// Looks for missing members at this address, which may be that of a broadcast.
    case search(PeerAddress)
    /// The address at which peers reach this gateway has changed.
    case moved(PeerAddress)
    /// The gateway wants to leave. Repeat it until ``GatewayCore/isDispensable``.
    case prepareToLeave
    /// Leave the cluster for good, so that peers do not wait for this gateway. ``GatewayDirective/left`` follows.
    case leave
    /// A dead member will not come back, so nothing must wait for it.
    case forget(NodeID)
    /// The stored keys of the cluster, at the start or after a change by hand.
    case keysLoaded(KeyState)
    /// An order to change the cluster's key.
    case keys(KeyOrder)
    /// Answers ``GatewayDirective/storeKeys(_:version:)``. `failure` is the error; `nil` if the keys are stored.
    case keysStored(version: UInt64, failure: String?)
    /// Publish what this gateway reads of a broker that others may read as well. No `pages` mean that it does not read
    /// the broker.
    case served(broker: UInt64, pages: [[UInt8]])
    /// Publish these configurations, and no others.
    case configurations([ConfigurationCopy])
    /// Devices have said that these values no longer hold.
    case valuesEnded([ValueEnd])
    /// These devices have given way to others. `owner` has stored their readings, and is `nil` for this gateway.
    case devicesEvicted(Set<DeviceID>, owner: NodeID?)
    /// Publish these conditions of this gateway, and no others. The most severe come first.
    case conditions([Condition])
    /// Publish this digest of the gateway's catalogue. Repeating a digest causes no message.
    case catalogueChanged(digest: UInt64)
    /// Send to that member, about such a broker. At most a frame.
    case brokerMessage([UInt8], to: NodeID)
    /// Send to that member, for a query that runs here: ``ClusterQueryDirective/send(_:to:)``.
    case queryMessage([UInt8], to: NodeID)
    /// A query has ended, with these totals of its questions to peers.
    case queried(AskedCounts)
    /// Answers ``GatewayDirective/read(_:)``.
    case readCompleted(ReaderResult)
    /// Read the whole ring now. Does nothing while a repair is under way, or if there is a
    /// ``GatewayCore/repairRefusal``.
    case repair
    case tick
    /// Write everything that is left now.
    case stopping
}

/// The source of the readings of one send: the disk, and RAM for those that could not be written.
package struct SendSource: Sendable {
    package let plan: ReadPlan
    /// Readings in RAM only: the last part of the send. Empty while the disk is writable.
    package let memory: [StoredReading]
    /// The gateway whose readings these are; `nil` for this one.
    package let owner: Owner?

    package struct Owner: Hashable, Sendable {
        package let node: NodeID
        /// The gateway's name; `nil` if it is not known here any more.
        package let name: String?
    }

    /// Reads what is on `disk`. Blocks.
    ///
    /// - Returns: The readings of the send that could be read, in order, and the result of the disk.
    package func perform(on disk: any Disk, cache: inout BlockCache) -> (readings: [StoredReading], disk: ReadResult) {
        let result = plan.perform(on: disk, cache: &cache)
        return (memory.isEmpty ? result.readings : result.readings + memory, result)
    }
}

/// The output of ``GatewayCore``: actions for its shell.
package enum GatewayDirective: Sendable {
    /// Perform on the commit thread, and answer `written`.
    case write(WritePlan)
    /// Perform on the other storage thread, and answer `maintained`.
    case maintain(MaintenancePlan)
    /// Perform on the other storage thread, soon, and answer `tallied`.
    case tally(TallyPlan)
    /// Everything that came with these tickets is durable. Without a writable disk: every required sink has it.
    case acknowledge([Ticket])
    /// These readings have become durable, in order. Without a writable disk: the sinks have them.
    case stored([StoredReading])
    /// Rules and retained topics get these readings. Each comes once: when it is durable, or at once if there is no
    /// writable disk.
    case observed([StoredReading])
    /// The full ring has rejected these readings. Rules get them all the same, as no sink may stop an alarm.
    case notStored([Reading])
    /// Read the source, send, and answer `sent` or `unreadable`.
    case send(sink: Int, SendRequest, SendSource)
    /// Send once. The datagram may be lost.
    case datagram([UInt8], to: PeerAddress)
    /// Send on the stream to that peer. Open one if there is none, and answer `unreachable` if that fails.
    case frame([UInt8], to: PeerAddress)
    /// Store these keys durably, use them on the link, and answer `keysStored`.
    case storeKeys(KeyState, version: UInt64)
    /// Encrypt messages to these peers with the first key, whichever key they use themselves. Replaces the peers of
    /// before.
    case peersWithPrimaryKey([PeerAddress])
    /// Concerns brokers that several gateways read.
    case brokers(BrokerNews)
    /// Concerns queries that run here.
    case query(QueryNews)
    /// The cluster has the announcement that this gateway leaves.
    case left
    /// Perform on the other storage thread, and answer `readCompleted`.
    case read(ReaderWork)
    /// Answer `tick` at that moment. Replaces the wake of before.
    case wake(at: MonotonicInstant)
    case report(Report)
}

/// One line for the log.
package struct Report: Hashable, Sendable {
    package enum Severity: Hashable, Sendable { case notice, warning, error }

    package let severity: Severity
    package let text: String

    package init(_ severity: Severity, _ text: String) {
        self.severity = severity
        self.text = text
    }
}
