// Pure.
import Model

/// The latest registers that are known to be chosen. Lists and watchers see these; reads ask the voters.
struct Learner: Sendable {
    /// In a burst of writes, peers get their results together. That saves a third of all messages.
    private static let announcementInterval = Duration.milliseconds(20)

    private(set) var registers: [BucketKey: Register] = [:]
    /// As counted by ``StateLimits/bucketBytes``.
    private(set) var bytes = 0
    private(set) var revisionDigest: UInt64 = 0
    private var unannounced: [BucketKey: Register] = [:]
    private var nextAnnouncement = Duration.zero

    func lacks(_ register: Register, of key: BucketKey) -> Bool {
        // A register that was never written says nothing new.
        guard register.value != nil || !register.writes.isEmpty else { return false }
        return registers[key].map { $0.revision < register.revision } ?? true
    }

    mutating func learn(_ register: Register, of key: BucketKey, in context: inout ReplicaContext) {
        if lacks(register, of: key) { set(key, to: register, in: &context) }
    }

    /// Sends the results of this replica's own proposals to its peers, now or with a later call.
    mutating func announce(_ key: BucketKey? = nil, in epoch: Epoch, _ context: inout ReplicaContext) {
        if let key { unannounced[key] = registers[key] }
        guard !unannounced.isEmpty else { return }
        guard nextAnnouncement <= context.now else { return context.wake(at: nextAnnouncement) }
        context.send(.chosen(unannounced), in: epoch, to: context.peers, immediately: true)
        (unannounced, nextAnnouncement) = ([:], context.now + Self.announcementInterval)
    }

    /// Forgets the keys that a new epoch does not have, and learns the registers with which it began.
    mutating func enter(_ slots: [BucketKey: Slot], afterLoss: Bool, in context: inout ReplicaContext) {
        unannounced = [:]
        for key in registers.keys.sorted() {
            let register = slots[key]?.register
            let wasCollected = register?.value == nil && register?.writes.isEmpty != false
            if wasCollected || registers[key]?.value == nil {
                set(key, to: nil, in: &context)
            } else if afterLoss {
                set(key, to: slots[key]?.accepted == Ballot.lowest ? register : nil, in: &context)
            }
        }
        for (key, slot) in slots.sortedByKey where slot.accepted == Ballot.lowest {
            learn(slot.register, of: key, in: &context)
        }
    }

    private mutating func set(_ key: BucketKey, to new: Register?, in context: inout ReplicaContext) {
        let old = registers[key]
        let hash = key.description.stableHash
        registers[key] = new
        bytes += StateLimits.size(key, new?.value) - StateLimits.size(key, old?.value)
        if let old { revisionDigest &-= digest(hash, old.revision) }
        if let new { revisionDigest &+= digest(hash, new.revision) }
        if old?.entry(key) != new?.entry(key) { context.changed(key, to: new?.entry(key)) }
    }
}
