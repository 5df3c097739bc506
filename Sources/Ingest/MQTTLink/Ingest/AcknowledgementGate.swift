import Synchronization
import Threads

/// While it is closed, links go on reading but acknowledge nothing: another gateway has yet to store some of their
/// messages.
package final class AcknowledgementGate: Sendable {
    private struct State {
        var isOpen = true
        var links: [Wakeup] = []
    }

    private let state = Mutex(State())

    package init() {}

    /// To hold a batch back, close it before the delivery of that batch returns.
    package var isOpen: Bool {
        get { state.withLock(\.isOpen) }
        set {
            state.withLock { state in
                guard exchange(&state.isOpen, with: newValue) != newValue, newValue else { return }
                for link in state.links { link.signal() }
            }
        }
    }

    /// Wakes the link whenever the gate opens during `body`.
    func waking(_ link: Wakeup, _ body: () throws -> Void) rethrows {
        state.withLock { $0.links.append(link) }
        defer { state.withLock { $0.links.removeAll { $0 === link } } }
        try body()
    }
}
