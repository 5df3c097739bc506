import Devices
import Model
import Posix
import Synchronization

/// Has a copy of each message while it is being read, in memory that outlasts a crash. For any thread.
///
/// This needs the socket's folder to be in memory, as `/run/covey` is. A message counts as the same one after the next
/// crash only if its topic and payload are identical.
///
/// | bytes of a slot | content |
/// |---|---|
/// | 0 to 3 | the bytes of the topic, plus 1; 0 if the slot is free. It is written last |
/// | 4 to 7 | the bytes of the whole payload |
/// | from 8 | the topic, and as much of the payload as fits |
final class MessagesInProgress: CrashGuard {
    /// The part of a message that a slot keeps.
    struct Copy {
        let topic: ArraySlice<UInt8>
        let payload: ArraySlice<UInt8>
        let payloadBytes: Int

        var fingerprint: UInt64 { (Array("\(payloadBytes) ".utf8) + topic + [0] + payload).stableHash }
    }

    /// More than the threads that read messages at one time. A further message would be read without a copy.
    private static let slots = 8
    private static let slotBytes = 16 << 10
    private static let headBytes = 8
    private static let topicBytes = 1024

    private let memory: LastingMemory?
    /// A bit for each slot.
    private let used = Atomic<UInt32>(0)
    private let hasSetAside = Atomic(false)
    private let setAside = Mutex<Set<UInt64>>([])

    init(path: String) { memory = LastingMemory(path: path, size: Self.slots * Self.slotBytes) }

    private static func payloadRoom(afterTopic bytes: Int) -> Int { slotBytes - headBytes - bytes }

    /// Returns what the last process was reading when it ended, and frees the slots. Call it before any message is
    /// read.
    func takeInterrupted() -> [Copy] {
        guard let memory else { return [] }
        return (0..<Self.slots).compactMap { slot in
            let start = slot * Self.slotBytes
            let topicBytes = Int(memory.bytes.load(fromByteOffset: start, as: UInt32.self)) - 1
            let payloadBytes = Int(memory.bytes.load(fromByteOffset: start + 4, as: UInt32.self))
            memory.bytes.storeBytes(of: 0, toByteOffset: start, as: UInt32.self)
            guard (0...Self.topicBytes).contains(topicBytes) else { return nil }
            let content = Array(memory.bytes[start + Self.headBytes..<start + Self.slotBytes])
            return Copy(
                topic: content.prefix(topicBytes), payload: content.dropFirst(topicBytes).prefix(payloadBytes),
                payloadBytes: payloadBytes)
        }
    }

    func setAside(_ fingerprints: Set<UInt64>) {
        setAside.withLock { $0 = fingerprints }
        hasSetAside.store(!fingerprints.isEmpty, ordering: .releasing)
    }

    func isSetAside(_ message: Message) -> Bool {
        guard hasSetAside.load(ordering: .acquiring) else { return false }
        let topic = ArraySlice(message.topic.utf8.prefix(Self.topicBytes))
        let payload = message.payload.prefix(Self.payloadRoom(afterTopic: topic.count))
        let fingerprint = Copy(topic: topic, payload: payload, payloadBytes: message.payload.count).fingerprint
        return setAside.withLock { $0.contains(fingerprint) }
    }

    func begin(_ message: Message) -> Int? {
        guard let memory, let slot = claimSlot() else { return nil }
        let start = slot * Self.slotBytes
        var topic = message.topic
        let topicBytes = topic.withUTF8 {
            copy(UnsafeRawBufferPointer($0), limit: Self.topicBytes, to: start + Self.headBytes, memory)
        }
        _ = message.payload.withUnsafeBytes {
            copy($0, limit: Self.payloadRoom(afterTopic: topicBytes), to: start + Self.headBytes + topicBytes, memory)
        }
        memory.bytes.storeBytes(of: UInt32(clamping: message.payload.count), toByteOffset: start + 4, as: UInt32.self)
        memory.bytes.storeBytes(of: UInt32(topicBytes + 1), toByteOffset: start, as: UInt32.self)
        return slot
    }

    func end(_ slot: Int?) {
        guard let memory, let slot else { return }
        memory.bytes.storeBytes(of: 0, toByteOffset: slot * Self.slotBytes, as: UInt32.self)
        used.bitwiseAnd(~(1 << slot), ordering: .releasing)
    }

    private func claimSlot() -> Int? {
        (0..<Self.slots).first { used.bitwiseOr(1 << $0, ordering: .acquiring).oldValue & 1 << $0 == 0 }
    }

    /// Returns the number of bytes that it has copied.
    private func copy(_ source: UnsafeRawBufferPointer, limit: Int, to offset: Int, _ memory: LastingMemory) -> Int {
        let part = UnsafeRawBufferPointer(rebasing: source.prefix(limit))
        UnsafeMutableRawBufferPointer(rebasing: memory.bytes[offset..<offset + part.count]).copyMemory(from: part)
        return part.count
    }
}
