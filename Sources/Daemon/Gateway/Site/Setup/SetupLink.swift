import Environment
import Rules
import Synchronization

/// The token of `covey web --setup`. It lives only in this gateway's memory, and a new one replaces it.
final class SetupLink: Sendable {
    /// The site file before the link's last change, and the version that this change has made.
    struct Undo: Sendable {
        let text: [UInt8]
        let files: [String: [UInt8]]
        let version: String
        /// The adjustment that this change has written into the file, with the rule as the earlier file has it.
        let adjusted: (key: String, rule: any AdjustableRule, adjustment: Adjustment)?
    }

    private struct Grant {
        let token: String
        let end: MonotonicInstant
    }

    static let validity: Duration = .seconds(3600)

    private let clock: any Environment.Clock
    private let grant: Mutex<Grant?> = Mutex(nil)
    private let lastChange: Mutex<Undo?> = Mutex(nil)

    init(clock: any Environment.Clock) { self.clock = clock }

    /// `nil` once it has expired.
    var token: String? { grant.withLock { $0 }.flatMap { clock.now < $0.end ? $0.token : nil } }

    var undo: Undo? {
        get { lastChange.withLock { $0 } }
        set { lastChange.withLock { $0 = newValue } }
    }

    func issue() -> String {
        let new = Grant(token: WebCredentials.newToken(), end: clock.now.advanced(by: Self.validity))
        grant.withLock { $0 = new }
        undo = nil
        return new.token
    }

    func revoke() { grant.withLock { $0 = nil } }
}
