/// Finds the largest message of a broker that closes the connection for larger ones, as all do before MQTT 5. Pure.
///
/// Brokers also close connections for other reasons, such as a quota that is used up. So a size counts as too large
/// only if a smaller message has passed between two failures. The upload makes its messages smaller after each failure,
/// and larger after each success.
package struct SizeLimitFinder: Sendable {
    private struct Failure {
        let connection: UInt64
        /// Of the largest message that was under way.
        var bytes: Int
        /// Of the largest message that has passed since the failure before; 0 if none has.
        let passedBefore: Int
    }

    /// Every broker takes messages of this size.
    private static let safeBytes = 2048
    /// The smallest request of an upload is larger than this only with long texts.
    private static let smallestRequestBytes = 4096
    /// An upload has shrunk its requests as far as it can after so many failures.
    private static let shrinkingSteps = 12

    private var previous: Failure?
    private var latest: Failure?
    private var passed = 0
    private var failuresInRow = 0

    package init() {}

    /// `true` if a connection has ended under a message since the last acknowledgement.
    var isFailing: Bool { failuresInRow > 0 }

    package mutating func acknowledged(bytes: Int) {
        passed = max(passed, bytes)
        failuresInRow = 0
    }

    /// Returns the limit for further messages, if the size is the cause.
    package mutating func closed(connection: UInt64, underMessageOf bytes: Int) -> Int? {
        var failure = latest ?? Failure(connection: connection, bytes: 0, passedBefore: 0)
        if latest?.connection != connection {
            previous = latest
            failure = Failure(connection: connection, bytes: 0, passedBefore: passed)
            passed = 0
            failuresInRow += 1
        }
        failure.bytes = max(failure.bytes, bytes)
        latest = failure
        let earlier = previous?.bytes ?? 0
        let isProved = (1..<max(min(bytes, earlier), 1)).contains(failure.passedBefore) && bytes * 2 > earlier
        let isStuck = failuresInRow >= Self.shrinkingSteps && bytes > Self.smallestRequestBytes
        guard isProved && bytes > Self.safeBytes || isStuck else { return nil }
        // Half of this message must pass.
        return max(bytes * 2 / 3, Self.safeBytes)
    }
}
