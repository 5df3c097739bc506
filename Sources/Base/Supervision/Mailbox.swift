import Synchronization

/// Counts since the mailbox was created: `offered = delivered + dropped + refused + waiting`.
package struct MailboxCounts: Hashable, Sendable {
    package internal(set) var offered: UInt64 = 0
    /// Received by the consumer.
    package internal(set) var delivered: UInt64 = 0
    /// Lost to the overflow policy (`dropNewest`, `dropOldest`).
    package internal(set) var dropped: UInt64 = 0
    /// Returned to the producer, because the mailbox was full (`refuse`) or closed.
    package internal(set) var refused: UInt64 = 0
    /// In the mailbox now.
    package internal(set) var waiting: UInt64 = 0
}

/// The policy for a full mailbox.
package enum MailboxOverflow: Hashable, Sendable {
    /// New elements are returned to the producer: for producers that can slow down.
    case refuse
    /// New elements are lost: the oldest are worth more.
    case dropNewest
    /// The oldest elements are lost: the newest are worth more.
    case dropOldest
}

/// The state of a mailbox without its elements. It is not generic: generic code from another module is not specialized,
/// and looking up generic types cost ten times as much as the work itself.
private struct MailboxState: ~Copyable {
    var counts = MailboxCounts()
    var isClosed = false
    /// Set while the consumer waits. The consumer is only woken and never gets an element this way, so that none is
    /// lost if it is cancelled.
    var consumer: CheckedContinuation<Void, Never>?
    /// Index of the oldest element.
    var first = 0
    /// Number of elements.
    var used = 0
    /// Size of the storage, a power of two. It grows until it can hold the capacity.
    var room = 0

    /// Returns the index after the newest element. The caller must initialize it.
    mutating func push() -> Int {
        used += 1
        counts.waiting += 1
        return (first + used - 1) & (room - 1)
    }

    /// Returns the index of the oldest element. The caller must move the element out.
    mutating func pop() -> Int {
        let place = first
        first = (first + 1) & (room - 1)
        used -= 1
        counts.waiting -= 1
        return place
    }
}

/// A bounded queue. Producers may be on any thread and never wait. One consumer receives the elements in batches.
package final class Mailbox<Element: Sendable>: @unchecked Sendable {
    package typealias Overflow = MailboxOverflow

    /// Maximum number of elements, 1 or more.
    package let capacity: Int
    package let overflow: Overflow
    private let state = Mutex(MailboxState())
    /// A ring buffer, used only under the lock of ``state``, which has the indices of its elements.
    private var storage = UnsafeMutablePointer<Element>.allocate(capacity: 0)

    package init(capacity: Int, overflow: Overflow) {
        precondition(capacity > 0, "a mailbox for \(capacity)")
        self.capacity = capacity
        self.overflow = overflow
    }

    deinit {
        state.withLock { state in
            while state.used > 0 { (storage + state.pop()).deinitialize(count: 1) }
        }
        storage.deallocate()
    }

    package var counts: MailboxCounts { state.withLock { $0.counts } }

    /// Number of elements for which there is room.
    package var free: Int { state.withLock { $0.isClosed ? 0 : capacity - $0.used } }

    /// Adds one element; from any thread, without waiting. Returns the element that did not fit: the new one (`refuse`,
    /// `dropNewest`, or closed) or the oldest (`dropOldest`). Returns `nil` if all did.
    @discardableResult
    package func offer(_ element: Element) -> Element? {
        var consumer: CheckedContinuation<Void, Never>?
        var surplus: Element?
        state.withLock { state in
            surplus = put(element, &state)
            consumer = wake(&state)
        }
        consumer?.resume()
        return surplus
    }

    /// Adds elements in order; from any thread, without waiting. Returns those that did not fit, oldest first.
    @discardableResult
    package func offer(contentsOf elements: some Collection<Element> & Sendable) -> [Element] {
        var consumer: CheckedContinuation<Void, Never>?
        var surplus: [Element] = []
        state.withLock { state in
            for element in elements {
                if let one = put(element, &state) { surplus.append(one) }
            }
            consumer = wake(&state)
        }
        consumer?.resume()
        return surplus
    }

    /// Returns up to `limit` elements as soon as there is one, or `nil` once the mailbox is closed and empty. For one
    /// consumer at a time. Throws if the task is cancelled while the mailbox is empty; no element is lost by that.
    package func next(upTo limit: Int) async throws(CancellationError) -> [Element]? {
        precondition(limit > 0, "a batch of \(limit)")
        while true {
            var isOver = false
            var batch: [Element] = []
            state.withLock { state in
                batch = dequeue(limit, &state)
                isOver = state.isClosed
            }
            if !batch.isEmpty { return batch }
            if isOver { return nil }
            if Task.isCancelled { throw CancellationError() }
            await sleep()
        }
    }

    /// Refuses new elements from now on. Those in the mailbox can still be received.
    package func close() {
        let consumer = state.withLock { state in
            state.isClosed = true
            return state.consumer.take()
        }
        consumer?.resume()
    }

    private func put(_ element: Element, _ state: inout MailboxState) -> Element? {
        state.counts.offered += 1
        if state.isClosed {
            state.counts.refused += 1
            return element
        }
        if state.used < capacity {
            if state.used == state.room { grow(&state) }
            (storage + state.push()).initialize(to: element)
            return nil
        }
        switch overflow {
        case .refuse:
            state.counts.refused += 1
            return element
        case .dropNewest:
            state.counts.dropped += 1
            return element
        case .dropOldest:
            state.counts.dropped += 1
            let oldest = (storage + state.pop()).move()
            (storage + state.push()).initialize(to: element)
            return oldest
        }
    }

    private func dequeue(_ limit: Int, _ state: inout MailboxState) -> [Element] {
        let count = min(limit, state.used)
        guard count > 0 else { return [] }
        state.counts.delivered += UInt64(count)
        return Array(unsafeUninitializedCapacity: count) { buffer, filled in
            while filled < count {
                (buffer.baseAddress! + filled).moveInitialize(from: storage + state.pop(), count: 1)
                filled += 1
            }
        }
    }

    /// Doubles the storage and moves the elements to its beginning.
    private func grow(_ state: inout MailboxState) {
        let room = max(8, state.room * 2)
        let larger = UnsafeMutablePointer<Element>.allocate(capacity: room)
        let used = state.used
        for place in 0..<used { (larger + place).moveInitialize(from: storage + state.pop(), count: 1) }
        storage.deallocate()
        storage = larger
        state.room = room
        state.first = 0
        for _ in 0..<used { _ = state.push() }
    }

    private func wake(_ state: inout MailboxState) -> CheckedContinuation<Void, Never>? {
        state.used == 0 ? nil : state.consumer.take()
    }

    /// Returns when the mailbox may have elements, is closed, or the task is cancelled.
    private func sleep() async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { consumer in
                let isAwake = state.withLock { state in
                    precondition(state.consumer == nil, "a mailbox with two consumers")
                    if state.used > 0 || state.isClosed || Task.isCancelled { return true }
                    state.consumer = consumer
                    return false
                }
                if isAwake { consumer.resume() }
            }
        } onCancel: {
            state.withLock { $0.consumer.take() }?.resume()
        }
    }
}
