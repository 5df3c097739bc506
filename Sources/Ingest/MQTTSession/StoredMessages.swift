// Pure.

/// Finds the messages of a batch that are already stored: those that the broker marks as redelivered, and those that a
/// broker sends again after its own crash without marking them.
package struct StoredMessages: Sendable {
    /// Identifies a message within its session.
    package typealias MessageIdentity = (message: UInt16, hash: UInt64)

    private struct Suspect: Sendable {
        let place: Int
        let name: MessageIdentity
    }

    private var resent: [Suspect] = []
    private var queued: [Suspect] = []
    /// A run of queued messages is a replay if this many of them match marks with a unique content. Where ids have
    /// restarted, equal ids are to be expected, and a short run such as `OPEN`, `CLOSED` recurs by chance.
    private var evidence: Int { hasRestartedIDs ? 8 : 2 }
    private var hasRestartedIDs = false
    /// Redeliveries come before all other messages, so none follow a batch that ends with a new message.
    private var endsWithRedelivery = false

    package init() {}

    /// `place`: index of the message in its batch. `hash`: hash of topic and payload, called only if the message may be
    /// stored.
    ///
    /// A slow link hides where the broker's queue ends, so every message may be a replay. Only a broker that reuses
    /// its ids sends live messages with known ids and contents, and then `isQueued` must decide.
    package mutating func add(
        at place: Int, messageID: UInt16, qos: UInt8, isRedelivery: Bool, isQueued: Bool, hasRestartedID: Bool,
        hash: () -> UInt64
    ) {
        if qos > 0 { endsWithRedelivery = isRedelivery }
        if isRedelivery {
            resent.append(Suspect(place: place, name: (messageID, hash())))
        } else if qos > 0, isQueued || !hasRestartedID {
            queued.append(Suspect(place: place, name: (messageID, hash())))
            if hasRestartedID { hasRestartedIDs = true }
        }
    }

    /// `true` if no message of the batch can be stored already.
    package var isEmpty: Bool { resent.isEmpty && queued.isEmpty }

    package struct Answer: Sendable {
        /// Indexes of messages that are stored.
        package var stored: [Int] = []
        /// Indexes of messages that may be stored. Store them again, because a duplicate is better than a loss.
        package var doubtful: [Int] = []
    }

    /// - Parameters:
    ///   - redeliveries: For each redelivered message, whether it is stored or being written; `nil` if this is unknown.
    ///     `areLast` is `true` if no further ones follow.
    ///   - replays: The same for unmarked messages, in the order of their arrival.
    package func find(
        redeliveries: ([MessageIdentity], _ areLast: Bool) -> [Bool?],
        replays: ([MessageIdentity], _ evidence: Int) -> [Bool?]
    ) -> Answer {
        var answer = Answer()
        let results = redeliveries(resent.map(\.name), !endsWithRedelivery) + replays(queued.map(\.name), evidence)
        for (suspect, isStored) in zip(resent + queued, results) {
            switch isStored {
            case true?: answer.stored.append(suspect.place)
            case false?: break
            case nil: answer.doubtful.append(suspect.place)
            }
        }
        return answer
    }
}
