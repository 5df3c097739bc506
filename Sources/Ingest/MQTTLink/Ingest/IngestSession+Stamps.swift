import Devices
import Environment
import MQTTSession
import Model

extension IngestSession {
    /// Returns the messages of a closed batch with their genuine stamps.
    func verified(_ batch: inout OpenBatch) -> [InboundMessage] {
        // A broker retains stamped messages also after it has lost its plugin.
        let hasLiveStamp = batch.messages.contains { $0.claimedStamp != nil && !$0.message.isRetained }
        let isTelling = !hasLiveStamp && !hasSeenStamp && batch.messages.contains { !$0.message.isRetained }
        if isTelling, link.status.stamps != .oldProtocol { report(.absent) }
        guard batch.hasStamps else { return batch.messages }
        verifier.prepare(settings, on: thread)
        if let time = verifier.lostSince.take() { link.events(.queueLost(since: time)) }
        var messages = batch.takeMessages()
        if verifier.verify(&messages) > 0 {
            hasSeenStamp = true
            report(.verified)
        } else if hasLiveStamp, !verifier.hasNotice {
            report(.unverified)
        }
        return messages
    }

    func beginStamps(on connection: Connection) {
        verifier.connected()
        hasSeenStamp = false
        if connection.version == .version311 {
            report(.oldProtocol)
        } else if link.status.stamps == .oldProtocol || link.status.stamps == .absent {
            // The broker may have got the plugin.
            report(.unknown)
        }
    }

    private func report(_ support: StampSupport) {
        guard link.gate != nil, link.status.stamps != support else { return }
        link.update { $0.stamps = support }
        link.events(.stamps(support))
    }

    /// `true` unless other gateways have yet to store messages that this link has read.
    var mayAcknowledge: Bool { link.gate?.isOpen ?? true }

    /// `true` if the broker sends no more until it gets the acknowledgements that are owed.
    var isBrokerWaiting: Bool {
        owed.count > 0 && batch.acknowledgeable > 0
            && owed.count + batch.acknowledgeable >= policy.inFlightLimit ?? settings.receiveMaximum
    }
}
