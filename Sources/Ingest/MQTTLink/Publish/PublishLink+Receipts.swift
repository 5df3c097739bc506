import CCovey

// mosquitto acknowledges a message alike if a subscriber gets it, if it waits for an absent one, and if the only
// subscriber may not read it. Covey's plugin knows the difference; `receipts.h` is its side.
extension PublishLink {
    /// The prefix of the topics that ask the plugin. A denial there is an answer, and no failure.
    static let questionPrefix: String = "$covey/"

    /// Publishes like ``publish(topic:payload:retain:)``. If a message needs a subscriber at a broker that Covey has
    /// set up, the outcome is `acknowledged` only if a connected client may read it.
    package func publish(topic: String, payload: [UInt8], needsSubscriber: Bool) async -> PublishOutcome {
        let outcome = await publish(topic: topic, payload: payload)
        guard outcome == .acknowledged, needsSubscriber, settings.isSetUpByCovey else { return outcome }
        let digest = withUnsafeBytes(of: covey_message_digest(topic, payload, payload.count)) { Array($0) }
        async let queued = publish(topic: Self.questionPrefix + "queued", payload: digest)
        async let discarded = publish(topic: Self.questionPrefix + "discarded", payload: digest)
        // The plugin says yes by allowing a question, which has no subscriber. Without it, both get the same answer.
        switch await (queued, discarded) {
        case (.noSubscriber, .refused): return .onlyQueued
        case (.refused, .noSubscriber): return .noSubscriber
        case (.refused, .refused), (.noSubscriber, .noSubscriber), (.acknowledged, _), (_, .acknowledged):
            return .acknowledged
        case (.refused, let failure), (.noSubscriber, let failure), (let failure, _): return failure
        }
    }
}
