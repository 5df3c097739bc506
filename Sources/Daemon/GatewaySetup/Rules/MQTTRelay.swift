// Pure.
import Commands
package import Devices
import Model
package import Outputs
package import Rules

/// A device with a command topic. It confirms a command by reporting the expected state after it, or by its answer.
package struct MQTTRelay: Sendable {
    package let output: MQTTOutput
    /// A timer that Covey has never set is the owner's, and stays.
    private let hasHadTimer: Bool
    private var awaited: (ticket: UInt64, state: String)?
    private var isOffline: Bool = false

    /// - Parameter earlier: That of the device before a reload.
    package init(_ output: MQTTOutput, after earlier: MQTTRelay?) {
        let isSameRelay = earlier?.output.relayIdentity == output.relayIdentity
        hasHadTimer = output.deadManTimer != nil || isSameRelay && earlier?.hasHadTimer == true
        self.output = output
    }

    /// Why it will probably not answer; `nil` if nothing is known.
    package var remark: String? { isOffline ? "it is offline" : nil }

    // MARK: To the device

    /// Returns the messages of a command, of which each needs those before it; `nil` if the device has no such verb.
    package mutating func command(_ verb: String, argument: String?, ticket: UInt64) -> [Message]? {
        guard let message = try? output.message(verb: verb, argument: argument, request: Self.request(of: ticket))
        else {
            return nil
        }
        awaited = (ticket, message.state)
        return messages(of: message, isOn: output.level(of: .text(message.state)) == true)
    }

    /// They repeat `on`, and leave a command that waits for its answer alone.
    package var timerRenewal: [Message] {
        (try? output.message(verb: "on", argument: nil, request: 0)).map { messages(of: $0, isOn: true) } ?? []
    }

    package func messages(for order: TimerOrder) -> [Message] {
        switch order {
        case .probe: Self.messages(output.timerProbes)
        case .start: Self.messages([output.timerStart])
        case .cancel(let isOn): Self.messages([output.timerCancellation(isOn: isOn)])
        }
    }

    /// It makes the relay report its state; `nil` if the dialect has none.
    package var question: Message? { Self.messages([output.question]).first }

    private func messages(of verb: MQTTOutput.Verb, isOn: Bool) -> [Message] {
        let timer = hasHadTimer ? output.timerRemoval ?? (isOn ? output.timerSetting : nil) : nil
        return Self.messages([timer, (output.topic, verb.payload)])
    }

    private static func messages(_ requests: [MQTTOutput.Request?]) -> [Message] {
        requests.compactMap { $0.map { Message(topic: $0.topic, payload: Array($0.payload.utf8)) } }
    }

    /// Shelly's firmware keeps ids as signed numbers of 32 bits.
    private static func request(of ticket: UInt64) -> UInt32 { UInt32(ticket & 0x7FFF_FFFF) }

    // MARK: From the device

    package mutating func receive(_ message: Message) -> [DeviceNews] {
        // The rules must know of a trip before they see that the relay is off.
        guard !message.isRetained else { return stateNews(in: message) }
        let earlier: [DeviceNews?] = [
            output.endedTrip(in: message).map { .tripEnded($0) }, output.trip(in: message).map { .tripped($0) },
            output.hasOwnTimer(by: message).map { .timer(.own($0)) },
            output.supportsTimer(by: message).map { .timer(.supported($0)) },
        ]
        return earlier.compactMap(\.self) + stateNews(in: message)
    }

    private mutating func stateNews(in message: Message) -> [DeviceNews] {
        if let isOffline = output.isOffline(by: message) {
            return exchange(&self.isOffline, with: isOffline) != isOffline || !message.isRetained
                ? [.presenceChanged] : []
        }
        // A retained state may be older than the command.
        guard !message.isRetained else { return [] }
        let reported = output.state(in: message)
        let level = reported.flatMap(output.level).map { [DeviceNews.level($0)] } ?? []
        guard let (ticket, expected) = awaited else { return level }
        switch output.answer(to: Self.request(of: ticket), in: message) {
        case .success?:
            awaited = nil
            return [.outcome(ticket: ticket, CommandOutcome(.done))]
                + (output.level(of: .text(expected)).map { [.level($0)] } ?? [])
        case .failure(let refusal)?:
            awaited = nil
            return [.outcome(ticket: ticket, CommandOutcome(.failed, refusal.description))]
        case nil:
            guard let reported else { return [] }
            guard MQTTOutput.isEqual(reported, to: expected) else {
                let text = String(decoding: reported.plainText.prefix(64), as: UTF8.self)
                return level + [.remark(ticket: ticket, "it reports \"\(text)\"")]
            }
            awaited = nil
            return [.outcome(ticket: ticket, CommandOutcome(.done))] + level
        }
    }
}
