package import Environment
package import Outputs

/// Sends the commands of a device whose driver has a way of its own to reach it.
package protocol CommandTaker: Sendable {
    var terms: CommandTerms { get }
    /// Throws if the device has no such verb, or the argument does not fit it.
    func check(verb: String, argument: String?) throws(CommandRefusal)
    /// The level to which the command switches the device's relay; `nil` if it does something else.
    func level(afterVerb verb: String, argument: String?) -> Bool?
    /// Sends the command at most once, and not after the deadline.
    func perform(verb: String, argument: String?, before deadline: MonotonicInstant) async -> CommandResult
}

package struct CommandTerms: Hashable, Sendable {
    /// The time that a command may take.
    package var timeout: Duration
    /// `true` if no other gateway sends commands to this device.
    package var isExclusive: Bool
    /// Set if the device has the verbs on and off.
    package var safeLevel: Bool?

    package init(timeout: Duration, isExclusive: Bool, safeLevel: Bool?) {
        self.timeout = timeout
        self.isExclusive = isExclusive
        self.safeLevel = safeLevel
    }
}

package enum CommandResult: Sendable {
    /// The device has confirmed the result.
    case done
    /// It was not sent, or the device has refused it.
    case failed(String)
    case unknown(String)
}
