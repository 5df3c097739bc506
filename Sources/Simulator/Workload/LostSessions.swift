/// The messages of sessions that a broker has lost.
///
/// MQTT gives a session no identity. If the disk has missed its loss, a later message with the same id and content as one of these looks
/// exactly like its redelivery. This is a documented limit, and the only case in which the checks accept a message that is not stored.
struct LostSessions {
    private struct Identity: Hashable {
        let packetID: UInt16
        let hash: UInt64

        init(_ delivery: ModelBroker.Delivery) { (packetID, hash) = (delivery.packetID, delivery.message.hash) }
    }

    private var current: [Identity] = []
    private var lost: Set<Identity> = []
    private var isUncommitted = false
    private var wasMissed = false

    mutating func note(_ delivery: ModelBroker.Delivery) { current.append(Identity(delivery)) }

    mutating func lose() {
        lost.formUnion(exchange(&current, with: []))
        isUncommitted = !lost.isEmpty
    }

    /// A batch of the present session is durable, and with it the loss of the earlier ones.
    mutating func committed() { isUncommitted = false }

    mutating func processEnded() { wasMissed = wasMissed || isUncommitted }

    func mayBeMissed(by disk: DiskHistory) -> Bool { wasMissed || disk.isUnreliable && !lost.isEmpty }

    func had(_ delivery: ModelBroker.Delivery) -> Bool { lost.contains(Identity(delivery)) }
}
