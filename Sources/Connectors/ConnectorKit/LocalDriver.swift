package import Devices
package import Environment
import Model

/// Reads one `[[device]]` element until it is cancelled, on a thread of its own. Unlike a GPIO line it can wait, so a
/// slow disk slows it down and costs no readings.
///
/// A sensor that does not answer is a rejection. A thrown error is a crash, after which the supervisor starts it again.
package protocol LocalDriver: Sendable {
    func run(_ port: any LocalPort) async throws
}

/// The gateway as a ``LocalDriver`` sees it.
package protocol LocalPort: Sendable {
    var clock: any Clock { get }
    /// Reports that the driver is alive.
    func heartbeat()
    func log(_ line: String)
    /// Reports whether a poll has reached the server. In a site another gateway takes over from one that does not.
    func reached(_ hasReached: Bool)
    /// Counts input that was refused before it reached a device, and may be anybody's.
    func refused(_ rejection: Rejection) async
    /// Reports the state of the device's relay.
    func report(isOn: Bool)
    /// Waits until `end`. Returns `true` earlier if a rule has asked for the values of the device.
    func waitForQuestion(until end: MonotonicInstant) async throws -> Bool
    /// Stores values and counts rejections.
    ///
    /// - Parameters:
    ///   - raw: What was received, for `covey devices --watch`.
    ///   - sender: Replaces `{device}` in the element's id, if that has one.
    ///   - waitsForDisk: `true` to return only when the values are durable.
    /// - Returns: The reason if everything was rejected.
    @discardableResult
    func deliver(_ decoded: Decoded, raw: Message, from sender: Sender?, waitsForDisk: Bool) async -> Rejection?
}

/// The reason why a driver has ended.
package struct DriverFailure: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) {
        self.description = description
    }
}

extension LocalPort {
    package func reached(_ hasReached: Bool) {}

    package func report(isOn: Bool) {}

    package func waitForQuestion(until end: MonotonicInstant) async throws -> Bool {
        try await clock.sleep(until: end)
        return false
    }

    package func refused(_ rejection: Rejection) async { log(rejection.detail) }

    package func deliver(_ decoded: Decoded, raw: [UInt8] = [], from name: String? = nil) async {
        await deliver(
            decoded, raw: Message(topic: "", payload: raw), from: name.map { Sender($0) }, waitsForDisk: false)
    }

    package func readFailed(_ reason: String) async {
        await deliver(Decoded(rejections: [Rejection(.readFailed, reason)]))
    }

    /// Decodes a message. `sender` is used if the payload does not name its device.
    @discardableResult
    package func deliver(
        _ message: Message, _ format: PayloadFormat, from sender: Sender? = nil, waitsForDisk: Bool = false
    ) async -> Rejection? {
        do throws(Rejection) {
            let sender = format.naming == .level ? sender : try format.naming.sender(of: message)
            let decoded = format.decoder.makeDecoder(format.decoding).decode(message)
            return await deliver(decoded, raw: message, from: sender, waitsForDisk: waitsForDisk)
        } catch {
            return await deliver(Decoded(rejections: [error]), raw: message, from: nil, waitsForDisk: false)
        }
    }

    package func deliver(_ payload: [UInt8], _ format: PayloadFormat) async {
        await deliver(Message(topic: "", payload: payload), format)
    }

    /// Runs `body` now and then at this interval. Turns that were missed are skipped.
    ///
    /// - Parameter answersQuestions: `true` adds a turn when a rule asks for the values. Those of a turn that has just
    ///   ended may still be on their way, so they are the answer.
    package func every(_ interval: Duration, answersQuestions: Bool = false, _ body: () async throws -> Void)
        async throws
    {
        var due = clock.now
        while true {
            let isRegular = due <= clock.now
            try await body()
            if isRegular { due = max(due.advanced(by: interval), clock.now) }
            let answersFrom = clock.now.advanced(by: .seconds(2))
            var isAsked = false
            repeat {
                heartbeat()
                try Task.checkCancellation()
                let end = min(due, clock.now.advanced(by: .seconds(10)))
                if answersQuestions {
                    isAsked = try await waitForQuestion(until: end) && clock.now >= answersFrom
                } else {
                    try await clock.sleep(until: end)
                }
            } while clock.now < due && !isAsked
        }
    }
}
