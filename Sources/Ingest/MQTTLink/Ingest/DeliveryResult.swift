import Synchronization
import Threads

/// Passes the result of a delivery from its task to the link's thread.
final class DeliveryResult: Sendable {
    private let outcome = Mutex<Bool?>(nil)
    private let wakeup: Wakeup

    init(wakeup: Wakeup) {
        self.wakeup = wakeup
    }

    var value: Bool? { outcome.withLock { $0 } }

    func finish(_ isDurable: Bool) {
        outcome.withLock { $0 = isDurable }
        wakeup.signal()
    }
}
