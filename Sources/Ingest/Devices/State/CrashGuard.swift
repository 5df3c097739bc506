/// Surrounds all code that reads a message from outside, so that a message which ends the process can be found and left
/// out.
package protocol CrashGuard: Sendable {
    /// `true` if the message has crashed gateways before, and must not be read.
    func isSetAside(_ message: Message) -> Bool
    /// Notes that the message is being read. Pass the result to ``end(_:)``, without a suspension in between.
    func begin(_ message: Message) -> Int?
    func end(_ slot: Int?)
}

extension Rejection {
    package static func setAside(_ message: Message) -> Rejection {
        Rejection(.setAside, "this message of \(excerpt(message.topic.utf8)) has crashed gateways, and is not read")
    }
}
