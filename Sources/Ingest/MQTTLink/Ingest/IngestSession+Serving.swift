import CMosquitto
import Environment
import Glibc
import MQTTSession
import Model
import Synchronization

extension IngestSession {
    /// Packets to read before checking the time again.
    private static let packetsPerTurn = 512
    /// How long a stop waits for the last batches. The whole stop may take one second.
    private static let stopPatience = Duration.milliseconds(600)
    /// Interval for requesting refused subscriptions again, as the broker's access list may have been corrected.
    private static let refusalPatience = Duration.seconds(600)

    /// Runs from the accepted connection to its end. It always ends by throwing.
    func serve() throws(LinkEnd) {
        var connection = try begin(isRenewal: false)
        while true {
            let now = monotonicNow()
            thread.recordHeartbeat()
            if thread.isStopping { try finish(connection) }
            if renewal.action(now: now) == .renew {
                try renew(connection)
                connection = try begin(isRenewal: true)
                continue
            }
            if owed.count > 0, batch.acknowledgeable == 0, mayAcknowledge {
                try acknowledge(connection, sawOthers: renewal.hasSeenQoS0)
            }
            // Writing sends everything that is queued, including acknowledgements that must wait for the commit.
            let mayWrite = batch.acknowledgeable == 0 && owed.count == 0
            if mayWrite {
                try subscribeChanges(connection)
                if let request = subscriptions.nextSuspect() { send(request, connection) }
                if let filters = subscriptions.dequeueGranted() {
                    link.events(.subscriptionsAnswered(granted: filters))
                }
                if renewal.action(now: now) == .sendBarrier { try sendBarrier(connection) }
                if connection.wantsWrite { try connection.write() }
            } else if batch.acknowledgeable > 0, hasNewFilters || isBrokerWaiting {
                try commit(connection, reason: hasNewFilters ? .subscription : .count)
                continue
            }
            if owed.mustPing(now: now) { try connection.pingWithoutWriting() }
            if let end = owed.pauseEnd(now: now) {
                _ = thread.wait(socket: -1, read: false, write: false, until: min(end, now.advanced(by: .seconds(1))))
                continue
            }
            if let pausedAt = owed.resume(), !mayWrite || !connection.wantsWrite {
                try drain(connection)
                if policy.count > 0 { policy.backdate(to: pausedAt) }
            }
            if let end = pause.takeEnd(), mayPause, let latest = policy.latestRead, now < latest {
                _ = thread.wait(socket: -1, read: false, write: false, until: min(end, latest))
                try drain(connection)
                try tick(connection)
                continue
            }
            let deadline: MonotonicInstant
            switch policy.decision(now: now) {
            case .idle: deadline = now.advanced(by: .seconds(1))
            case .collect(let until): deadline = until
            case .close(let reason):
                try commit(connection, reason: reason)
                continue
            }
            let mustWrite = mayWrite && batch.acknowledgeable == 0 && connection.wantsWrite
            let ready = thread.wait(socket: connection.socket, read: !mustWrite, write: mustWrite, until: deadline)
            if ready.isReadable || ready.isBroken { try drain(connection) }
            // At once, as the broker may be gone at the end of the window.
            if batch.hasStamps { verifier.prepare(settings, on: thread) }
            try tick(connection)
        }
    }

    /// Only stamps say when a message has arrived. A backlog is recognized by the times of its reads.
    private var mayPause: Bool { hasSeenStamp && batch.hasStamps && !classifier.mayHaveBacklog }

    private func begin(isRenewal: Bool) throws(LinkEnd) -> Connection {
        guard let connection, let answer = connection.connectAck else {
            throw .failure(LinkFailure(.lost, "the broker has not answered"))
        }
        let now = monotonicNow()
        lastMessageAt = now
        lastTick = now
        lastKeepAlive = now
        lastResubscribeAt = now
        // The first messages may arrive before any subscription is requested.
        classifier.connected(
            sessionPresent: answer.isSessionPresent,
            filters: answer.supportsSubscriptionIdentifiers ? link.shared.withLock { $0.filters } : [], now: now)
        connection.listenToLog(classifier.needsLog)
        subscriptions.connected(sessionPresent: answer.isSessionPresent)
        subscribedVersion = -1
        renewal.connected(sessionPresent: answer.isSessionPresent)
        link.update { $0.refusedFilters = [] }
        if isRenewal, answer.isSessionPresent {
            link.events(.renewed)
        } else {
            reportConnection(connection, answer, now: now)
            beginStamps(on: connection)
        }
        recordArrivals(now)
        return connection
    }

    private func reportConnection(_ connection: Connection, _ answer: Connection.ConnectAck, now: MonotonicInstant) {
        let granted = answer.sessionExpiry.map { Duration.seconds(Int64($0)) }.flatMap {
            $0 < settings.sessionExpiry ? $0 : nil
        }
        link.update {
            $0.state = .connected
            $0.isRecovering = false
            $0.since = now
            $0.version = connection.version
            $0.isSessionPresent = answer.isSessionPresent
            $0.connects += 1
            $0.grantedExpiry = granted
        }
        if let granted { link.events(.sessionShortened(granted)) }
        link.events(.connected(sessionPresent: answer.isSessionPresent, version: connection.version))
    }

    /// A broker must answer an UNSUBSCRIBE even for a filter that the session does not have.
    private func sendBarrier(_ connection: Connection) throws(LinkEnd) {
        switch connection.unsubscribe(["covey-barrier"]) {
        case .success(let messageID): renewal.sentBarrier(messageID: messageID, now: monotonicNow())
        case .failure(let failure): throw .failure(failure)
        }
    }

    /// `true` if the filters have changed since they were requested on this connection.
    private var hasNewFilters: Bool {
        subscribedVersion >= 0 && link.shared.withLock { $0.filtersVersion } != subscribedVersion
    }

    private func subscribeChanges(_ connection: Connection) throws(LinkEnd) {
        let (edition, filters, refused) = link.shared.withLock { shared in
            defer { shared.needsResubscribe = false }
            let refused = shared.needsResubscribe ? shared.status.refusedFilters.map(\.filter) : []
            return (shared.filtersVersion, shared.filters, refused)
        }
        guard edition != subscribedVersion else { return }
        subscribedVersion = edition
        if !refused.isEmpty {
            subscriptions.requestAgain(refused)
            link.update { $0.refusedFilters = [] }
        }
        link.update { $0.filters = filters }
        subscriptions.change(to: filters)
        classifier.setFilters(connection.connectAck?.supportsSubscriptionIdentifiers == true ? filters : [])
        for request in subscriptions.requests(alone: { classifier.identifier(of: $0) != nil }) {
            send(request, connection)
        }
    }

    private func send(_ request: SubscriptionState.Request, _ connection: Connection) {
        switch request {
        case .subscribe(let filters): subscribe(filters, connection)
        case .unsubscribe(let filters):
            if case .success(let messageID) = connection.unsubscribe(filters) {
                subscriptions.sent(filters, messageID: messageID)
            }
        case .leaveOut(let filter): refuse(filter, "the broker ends the connection when it is asked for this topic")
        }
    }

    /// Subscribes to the filters. If the library refuses the packet, each filter is tried alone, so that one bad filter
    /// does not affect the others.
    private func subscribe(_ filters: [String], _ connection: Connection) {
        let identifier = filters.count == 1 ? classifier.identifier(of: filters[0]) : nil
        let wantsRetained = link.repeatsRetained && link.settings.affordsRetained(atConnection: link.status.connects)
        switch connection.subscribe(filters, identifier: identifier, wantsRetained: wantsRetained) {
        case .success(let messageID): subscriptions.sent(filters, messageID: messageID)
        case .failure(let failure):
            guard filters.count > 1 else { return refuse(filters[0], failure.message) }
            for filter in filters { subscribe([filter], connection) }
        }
    }

    /// Reads available messages, as far as they fit into the batch.
    private func drain(_ connection: Connection) throws(LinkEnd) {
        let room = min(policy.room, Self.packetsPerTurn)
        let start = batch.messages.count
        defer { recordArrivals(monotonicNow()) }
        repeat {
            let before = batch.messages.count
            try connection.read()
            guard batch.messages.count > before else {
                hasReadAll = true
                return
            }
        } while batch.messages.count - start < room && batch.bytes < policy.byteLimit
    }

    private func recordArrivals(_ now: MonotonicInstant) {
        let new = batch.messages.count - policy.count
        guard new > 0 else { return }
        if policy.count == 0 { link.update { $0.waiting = new } }
        let newAcknowledgeable = batch.acknowledgeable - policy.acknowledgeable
        policy.arrived(
            acknowledgeable: newAcknowledgeable, others: new - newAcknowledgeable, bytes: batch.bytes - policy.bytes,
            now: now)
        pause.record(new, room: hasReadAll ? policy.room : 0, now: now)
        lastMessageAt = now
        if !classifier.needsLog { connection?.listenToLog(false) }
        guard isSilent else { return }
        isSilent = false
        link.update { $0.isSilent = false }
        link.events(.silenceEnded)
    }

    private func tick(_ connection: Connection) throws(LinkEnd) {
        let now = monotonicNow()
        guard lastTick.duration(to: now) >= .milliseconds(500) else { return }
        // The library would give up on the answer to its ping, which waits behind a backlog.
        if !hasReadAll, lastMessageAt > lastTick {
            try keepAlive(connection)
        } else {
            try connection.tick()
            lastKeepAlive = now
        }
        lastTick = now
        link.update {
            $0.waiting = batch.messages.count
            $0.lastMessageAt = lastMessageAt
        }
        if lastResubscribeAt.duration(to: now) >= Self.refusalPatience {
            lastResubscribeAt = now
            link.resubscribe()
        }
        guard let alarm = settings.silentAlarm, !isSilent, lastMessageAt.duration(to: now) >= alarm else { return }
        isSilent = true
        link.update { $0.isSilent = true }
        link.events(.silent(lastMessageAt.duration(to: now)))
    }

    /// Keeps the connection of a link that is too busy to leave that to the library.
    private func keepAlive(_ connection: Connection) throws(LinkEnd) {
        let now = monotonicNow()
        guard lastKeepAlive.duration(to: now) >= settings.keepAlive / 4 else { return }
        lastKeepAlive = now
        try connection.pingWithoutWriting()
    }

    /// Delivers the batch, waits until it is durable, and only then sends its acknowledgements.
    func commit(_ connection: Connection, reason: CloseReason) throws(LinkEnd) {
        if batch.hasStamps { verifier.prepare(settings, on: thread) }
        // Messages that are stored without their stamps would not be recognized if the broker sent them again.
        if verifier.isInterrupted { try leaveBatchToBroker(connection) }
        let first = policy.first
        let closed = monotonicNow()
        policy.closed(reason, now: closed)
        let count = batch.messages.count
        let acknowledgeable = batch.acknowledgeable
        try store(reason: reason)
        let durable = monotonicNow()
        if thread.wait(socket: connection.socket, read: false, write: false, until: durable).isBroken {
            // After a failed write the library would close the socket, with all that has arrived during the commit.
            try readToEnd(of: connection, within: settings.keepAlive)
            throw .failure(LinkFailure(.lost, "the broker closed the connection"))
        }
        if mayAcknowledge {
            owed.add(acknowledgeable, mayPause: false, now: durable)
            try acknowledge(connection, sawOthers: acknowledgeable < count)
        } else {
            owed.add(acknowledgeable, mayPause: reason == .window || reason == .subscription, now: durable)
        }
        link.events(
            .batch(
                count: count, reason: reason, window: first.duration(to: monotonicNow()),
                commit: closed.duration(to: durable)))
    }

    /// Sends the acknowledgements of all messages that were read.
    func acknowledge(_ connection: Connection, sawOthers: Bool) throws(LinkEnd) {
        let moreWaited = connection.hasMoreToAcknowledge(sawOthers: sawOthers)
        hasReadAll = !moreWaited
        try flush(connection, within: settings.keepAlive)
        connection.acknowledgeSegmentsAtOnce()
        let now = monotonicNow()
        policy.acknowledged(moreWaited: moreWaited, roundTrip: connection.roundTrip, now: now)
        classifier.acknowledged(now: now)
        if owed.count > 0 { renewal.acknowledged() }
        owed.paid()
        link.update { $0.inFlightLimit = policy.inFlightLimit }
    }

    /// Delivers the batch and begins a new one. Returns when the messages are durable.
    func store(reason: CloseReason) throws(LinkEnd) {
        let expected = batch.messages.count + batch.messages.count / 8
        var closed = exchange(&batch, with: OpenBatch(expected: expected))
        let count = closed.messages.count
        link.update { $0.waiting = count }
        defer { link.update { $0.waiting = 0 } }
        for message in closed.messages where message.qos > 0 { classifier.handedOver(messageID: message.messageID) }
        guard try deliver(LinkBatch(messages: verified(&closed), reason: reason)) else {
            link.update { $0.abandonedBatches += 1 }
            throw .failure(
                LinkFailure(
                    .notDurable,
                    "\(count) messages could not be stored and stay with the broker: check the state of the ring"))
        }
        link.update {
            $0.batches += 1
            $0.messages += UInt64(count)
            $0.bytes += UInt64(closed.bytes)
            $0.redeliveries += closed.redeliveries
            $0.oversize += closed.oversize
            $0.lastMessageAt = lastMessageAt
        }
    }

    /// Returns `true` if the batch is durable. It waits for that even if the connection ends.
    private func deliver(_ batch: LinkBatch) throws(LinkEnd) -> Bool {
        let result = DeliveryResult(wakeup: thread.wakeup)
        let deliver = link.deliver
        Task { result.finish(await deliver(batch)) }
        while true {
            if let isDurable = result.value { return isDurable }
            thread.recordHeartbeat()
            if isStopOverdue() { throw .stopped }
            // A broken connection is handled after the commit.
            if let connection { try? keepAlive(connection) }
            let deadline = stopDeadline ?? monotonicNow().advanced(by: .seconds(1))
            _ = thread.wait(socket: -1, read: false, write: false, until: deadline)
        }
    }

    /// `true` if a stop has used up its time. The first call during a stop begins that time.
    func isStopOverdue() -> Bool {
        guard thread.isStopping else { return false }
        let now = monotonicNow()
        let deadline = stopDeadline ?? now.advanced(by: Self.stopPatience)
        stopDeadline = deadline
        return now >= deadline
    }

    /// Sends all queued packets.
    func flush(_ connection: Connection, within limit: Duration) throws(LinkEnd) {
        let deadline = monotonicNow().advanced(by: limit)
        connection.setCorked(true)
        while connection.wantsWrite {
            try connection.write()
            guard connection.wantsWrite else { break }
            thread.recordHeartbeat()
            let now = monotonicNow()
            guard now < deadline else {
                throw .failure(
                    LinkFailure(
                        .timeout, "the broker does not read acknowledgements: it hangs, or the network has failed"))
            }
            if isStopOverdue() { throw .stopped }
            _ = thread.wait(
                socket: connection.socket, read: false, write: true,
                until: min(deadline, now.advanced(by: .milliseconds(200))))
        }
        connection.setCorked(false)
    }
}

extension Connection {
    /// `true` if another message that needs an acknowledgement has arrived and is not yet read. Over plain TCP, the
    /// first byte of the next packet shows this. Over TLS only the presence of data is visible. It counts unless the
    /// sender also sends messages without acknowledgements (`sawOthers`).
    func hasMoreToAcknowledge(sawOthers: Bool) -> Bool {
        var byte: UInt8 = 0
        guard recv(socket, &byte, 1, Int32(MSG_PEEK) | Int32(MSG_DONTWAIT)) == 1 else { return false }
        guard settings.tls == nil else { return !sawOthers }
        return byte & 0xF6 == UInt8(CMD_PUBLISH) | 0x02
    }
}
