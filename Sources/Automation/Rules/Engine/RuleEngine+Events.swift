package import Duties
package import Model

extension RuleEngine {
    package enum Event: Sendable {
        /// Send it first, and after each change of the configuration or of the devices of the site.
        case rules(RuleSet, RingSnapshot)
        /// The relays of the next configuration. Send it while the present ones can still be switched, and wait for
        /// ``RuleEngine/unreleasedRelays``.
        case nextRelays([Relay])
        case inputs([RuleInput])
        /// Send it once a second while ``RuleEngine/needsRing(hasOutsiders:at:)``.
        case ring(RingSnapshot)
        /// The answer to ``Directive/readHistory(_:)``.
        case history([HistoryRequest])
        /// Send it at each ``RuleTiming/faultCheckInterval``, with the conditions of all other parts of this gateway.
        /// `hasLeftCluster` is `true` once its devices were stopped on purpose.
        case faultCheck([Condition], hasLeftCluster: Bool = false)
        /// The texts of the keys that rules name, by `BUCKET/KEY`.
        case setpoints([String: String])
        case relay(String, RelayReport)
        /// The devices to which nothing can be sent, with the reason. Send it once a second if there are relays.
        case readiness([String: String])
        /// The history names the author.
        case order(RuleOrder, ticket: UInt64, author: String? = nil)
        case message([UInt8], from: String)
        /// An attempt to deliver the message begins once the ticket is answered.
        case sending(Delivery, ticket: UInt64)
        /// A message has got an answer. Send it before ``finished(_:isDelivered:)``.
        case responded(Delivery, notifier: DutyID, Responder)
        /// A message was delivered, or is given up.
        case finished(Delivery, isDelivered: Bool)
        /// A connected sensor, or the receiver of a notification or a heartbeat, has answered.
        case answered
        /// The state of ``Directive/save(_:revision:)`` is on the disk, or cannot be written.
        case saved(revision: UInt64)
        /// Send it at ``RuleEngine/nextTick``, and when duties have changed.
        case tick
    }

    package enum Directive: Sendable {
        case send([UInt8], to: String)
        /// The states of alarms, which are urgent, and derived values.
        case store([Reading], isUrgent: Bool)
        /// Write the state for the next start. It replaces one that is still waiting.
        case save([UInt8], revision: UInt64)
        /// Add the stored readings to the requests, and return them as ``Event/history(_:)``, also if that fails. They
        /// differ only in their series, and no others come before the answer.
        case readHistory([HistoryRequest])
        /// Write the beginning or the end of an alarm to the log.
        case alarm(AlarmChange)
        /// Send device, verb and argument as a command, at most once.
        case command([String])
        /// Send the state to a relay of this gateway, without a claim. A forced `off` does not wait for `min_on`.
        case switchRelay(String, isOn: Bool, isForced: Bool)
        /// Restart the dead man's timer of a relay that is on.
        case renewTimer(String)
        case defaultTimer(String, TimerOrder)
        /// Make the relay report its state.
        case askRelay(String)
        /// Make the sensor send its value, if it can be asked.
        case askSensor(Series)
        case audit(RelayAudit)
        /// Pass it to the ``DutyMachine``.
        case duties(DutyMachine.Event)
        /// An order is on the disk, or a notification may be sent. With a refusal, the order was not carried out.
        case answer(ticket: UInt64, refusal: OrderRefusal?)
    }
}
