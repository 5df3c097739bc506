import Batches
import Devices
import Environment
import GatewayCore
import GatewaySetup
import LogFormat
import MQTTSession
import Model
import SharedFeeds

/// One process's connection to the shared broker. The daemon's own state machines make the decisions.
final class SiteLink {
    struct Inbound {
        let delivery: SiteSession.Delivery
        let kind: MessageClassifier.Kind
        let arrival: MonotonicInstant
    }

    /// Identifies a message for as long as this process may take it over.
    struct Arrival: Hashable {
        let time: MonotonicInstant
        let place: Int
    }

    /// A closed batch while the owners of its messages are unknown.
    struct Undecided {
        var plan: BatchPlan
        let offers: [SharedMessage]
        let times: [MessageTime]
    }

    /// Messages that are being made durable.
    struct Commit {
        let ticket: Ticket
        let batch: BatchID?
        /// Indexes in ``SharedSite/copies``.
        let copies: Range<Int>
    }

    var broker: SharedBroker
    let isShared: Bool
    var planner: BatchPlanner = BatchPlanner(routes: [], roster: DeviceRegistry())
    /// The clock of the broker's plugin, as this connection has measured it.
    var brokerClock: BrokerClock?
    /// The index of each message in ``SharedSite/messages``.
    var numbers: [Arrival: Int] = [:]
    var classifier = MessageClassifier(clientID: "", receiveMaximum: 4096)
    var isConnected = false
    var endedAt: Int64?
    /// Number of the connection. Events of earlier ones are void.
    var connection = 0
    /// Messages on their way, or waiting to be read.
    var socket: ArraySlice<(delivery: SiteSession.Delivery, at: Int64)> = []
    /// Messages that are read and not acknowledged.
    var batch: [Inbound] = []
    /// Messages of earlier batches with QoS 1 that are not acknowledged either.
    var owed: [SiteSession.Delivery] = []
    /// The stamped messages that the feed has decided about.
    var admitted: Set<Int> = []
    /// `true` if stamps decide about the present batch.
    var usesStamps = false
    /// The batch is closed, and waits until that is known.
    var awaitsPeers = false
    var stoppedAt: Int64?
    var hasToldStop = false
    let startedAt: Int64
    /// Number of the batch. Events of earlier ones are void.
    var batchNumber = 0
    var undecided: Undecided?
    /// The batch is closed, so the socket is not read.
    var isBusy = false
    var commit: Commit?
    var toTake: [(batch: BatchID, messages: [SharedMessage])] = []
    var takeover: Commit?
    var wakesAt: MonotonicInstant?
    var wakeNumber = 0
    /// Since when the ring has not been writable; `nil` while it is.
    var unwritableSince: Int64?
    var deadbands = DeadbandDevices()
    /// As of the last step.
    var losses = BrokerLosses()
    /// The members that it last heard to be present.
    var present: [NodeID] = []

    init(_ broker: SharedBroker, isShared: Bool, startedAt: Int64) {
        self.isShared = isShared
        self.startedAt = startedAt
        self.broker = broker
    }

    var routes: [BrokerRoute] { planner.routes }

    var isIdle: Bool {
        isConnected && socket.isEmpty && batch.isEmpty && owed.isEmpty && toTake.isEmpty && takeover == nil
            && broker.status.waiting == 0 && !broker.isLookingForLosses
    }
}

/// An event of one process's connection to the shared broker.
enum SiteEvent {
    case connect
    /// The broker receives the present filters.
    case subscribe(connection: Int)
    case read
    case close(batch: Int)
    case tick(Int)
    /// The retained announcements arrive.
    case announced
    /// The gateway gets the newest ``SharedSite/plugName``.
    case renamed
    indirect case news(BrokerNews)
    case durable(Ticket)
    /// The gateway looks again whether its link has stopped.
    case stop
}
