import CMosquitto
import Environment
import Glibc
import MQTTSession
import Model
import Synchronization

extension IngestSession {
    /// Packets to read before checking the time again.
    private static let packetsPerTurn = 512
    /// How long a stop waits for the last batch. The whole stop may take one second.
    private static let stopPatience = Duration.milliseconds(600)
    /// Interval for requesting refused subscriptions again, as the broker's access list may have been corrected.
    private static let refusalPatience = Duration.seconds(600)

    /// Runs from the accepted connection to its end. It always ends by throwing.
    func serve() throws(LinkEnd) {
        guard let connection, let answer = connection.connectAck else {
            throw .failure(LinkFailure(.lost, "the broker has not answered"))
        }
        begin(connection, answer)
        while true {
            let now = monotonicNow()
            thread.recordHeartbeat()
            if thread.isStopping { try finish(connection) }
            // Writing sends everything that is queued, including acknowledgements that must wait for the commit.
            if acknowledgeable == 0 {
                try subscribeChanges(connection)
                if connection.wantsWrite { try connection.write() }
            } else if hasNewFilters {
                try commit(connection, reason: .subscription)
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
            let mustWrite = acknowledgeable == 0 && connection.wantsWrite
            let ready = thread.wait(socket: connection.socket, read: !mustWrite, write: mustWrite, until: deadline)
            if ready.isReadable || ready.isBroken { try drain(connection) }
            try tick(connection)
        }
    }

    private func begin(_ connection: Connection, _ answer: Connection.ConnectAck) {
        let now = monotonicNow()
        lastMessageAt = now
        lastTick = now
        lastResubscribeAt = now
        // The first messages may arrive before any subscription is requested.
        classifier.connected(
            sessionPresent: answer.isSessionPresent,
            filters: answer.supportsSubscriptionIdentifiers ? link.shared.withLock { $0.filters } : [], now: now)
        connection.listenToLog(classifier.needsLog)
        subscriptions.connected(sessionPresent: answer.isSessionPresent)
        subscribedVersion = -1
        let granted = answer.sessionExpiry.map { Duration.seconds(Int64($0)) }.flatMap {
            $0 < settings.sessionExpiry ? $0 : nil
        }
        var isForgotten = false
        link.update {
            isForgotten = $0.connects > 0 && !answer.isSessionPresent
            $0.state = .connected
            $0.since = now
            $0.version = connection.version
            $0.isSessionPresent = answer.isSessionPresent
            $0.connects += 1
            if isForgotten { $0.sessionsForgotten += 1 }
            $0.refusedFilters = []
            $0.grantedExpiry = granted
        }
        if let granted { link.events(.sessionShortened(granted)) }
        link.events(.connected(sessionPresent: answer.isSessionPresent, version: connection.version))
        if isForgotten { link.events(.sessionForgotten) }
        recordArrivals(now)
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
            switch request {
            case .subscribe(let filters): subscribe(filters, connection)
            case .unsubscribe(let filters): _ = connection.unsubscribe(filters)
            }
        }
    }

    /// Subscribes to the filters. If the library refuses the packet, each filter is tried alone, so that one bad filter
    /// does not affect the others.
    private func subscribe(_ filters: [String], _ connection: Connection) {
        let identifier = filters.count == 1 ? classifier.identifier(of: filters[0]) : nil
        switch connection.subscribe(filters, identifier: identifier) {
        case .success(let messageID): subscriptions.sent(filters, messageID: messageID)
        case .failure(let failure):
            guard filters.count > 1 else { return refuse(filters[0], failure.message) }
            for filter in filters { subscribe([filter], connection) }
        }
    }

    /// Reads available messages, as far as they fit into the batch.
    private func drain(_ connection: Connection) throws(LinkEnd) {
        let room = min(policy.room, Self.packetsPerTurn)
        let start = messages.count
        defer { recordArrivals(monotonicNow()) }
        repeat {
            let before = messages.count
            try connection.read()
            if messages.count == before { return }
        } while messages.count - start < room && messageBytes < policy.byteLimit
    }

    private func recordArrivals(_ now: MonotonicInstant) {
        let new = messages.count - policy.count
        guard new > 0 else { return }
        if policy.count == 0 { link.update { $0.waiting = new } }
        let newAcknowledgeable = acknowledgeable - policy.acknowledgeable
        policy.arrived(
            acknowledgeable: newAcknowledgeable, others: new - newAcknowledgeable, bytes: messageBytes - policy.bytes,
            now: now)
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
        lastTick = now
        try connection.tick()
        link.update {
            $0.waiting = messages.count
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

    /// Delivers the batch, waits until it is durable, and only then sends its acknowledgements.
    private func commit(_ connection: Connection, reason: CloseReason) throws(LinkEnd) {
        let first = policy.first
        let closed = monotonicNow()
        policy.closed(reason, now: closed)
        let batch = LinkBatch(messages: messages, reason: reason)
        let hasOthers = acknowledgeable < messages.count
        let handed = Handed(
            count: messages.count, bytes: messageBytes, redeliveries: redeliveries, oversize: oversize)
        link.update { $0.waiting = handed.count }
        batchHandedOver()
        let isDurable = try wait(for: batch, on: connection)
        let durable = monotonicNow()
        guard isDurable else {
            link.update { $0.abandonedBatches += 1 }
            throw .failure(
                LinkFailure(
                    .notDurable,
                    "\(handed.count) messages could not be stored and stay with the broker: check the state of the ring"
                )
            )
        }
        let moreWaited = connection.hasMoreToAcknowledge(sawOthers: hasOthers)
        messages.removeAll(keepingCapacity: true)
        messageBytes = 0
        acknowledgeable = 0
        redeliveries = 0
        oversize = 0
        try flush(connection, within: settings.keepAlive)
        let now = monotonicNow()
        policy.acknowledged(moreWaited: moreWaited, roundTrip: connection.roundTrip, now: now)
        classifier.acknowledged(now: now)
        count(handed)
        link.events(
            .batch(
                count: handed.count, reason: reason, window: first.duration(to: now),
                commit: closed.duration(to: durable)))
    }

    private struct Handed {
        let count: Int
        let bytes: Int
        let redeliveries: UInt64
        let oversize: UInt64
    }

    private func count(_ handed: Handed) {
        link.update {
            $0.waiting = 0
            $0.batches += 1
            $0.messages += UInt64(handed.count)
            $0.bytes += UInt64(handed.bytes)
            $0.redeliveries += handed.redeliveries
            $0.oversize += handed.oversize
            $0.inFlightLimit = policy.inFlightLimit
            $0.lastMessageAt = lastMessageAt
        }
    }

    private func wait(for batch: LinkBatch, on connection: Connection) throws(LinkEnd) -> Bool {
        let result = DeliveryResult(wakeup: thread.wakeup)
        let deliver = link.deliver
        Task { result.finish(await deliver(batch)) }
        var socket = connection.socket
        var giveUp: MonotonicInstant?
        while true {
            if let isDurable = result.value { return isDurable }
            let now = monotonicNow()
            thread.recordHeartbeat()
            if thread.isStopping {
                giveUp = giveUp ?? now.advanced(by: Self.stopPatience)
                if let giveUp, now >= giveUp { throw .stopped }
            }
            let ready = thread.wait(
                socket: socket, read: false, write: false, until: giveUp ?? now.advanced(by: .seconds(1)))
            // Wait for the commit anyway: messages that it makes durable need not be stored again after their
            // redelivery.
            if ready.isBroken { socket = -1 }
        }
    }

    /// Sends all queued packets.
    private func flush(_ connection: Connection, within limit: Duration) throws(LinkEnd) {
        let start = monotonicNow()
        let deadline = start.advanced(by: limit)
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
            if thread.isStopping, start.duration(to: now) >= Self.stopPatience { throw .stopped }
            _ = thread.wait(
                socket: connection.socket, read: false, write: true,
                until: min(deadline, now.advanced(by: .milliseconds(200))))
        }
        connection.setCorked(false)
    }

    /// Stops the link: commits and acknowledges the messages that were read, and disconnects, if both are quick.
    private func finish(_ connection: Connection) throws(LinkEnd) {
        if !messages.isEmpty { try commit(connection, reason: .stop) }
        connection.sendDisconnect()
        // The library reports the end of a connection even if it was asked to disconnect.
        do { try flush(connection, within: .milliseconds(100)) } catch {}
        throw .stopped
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
