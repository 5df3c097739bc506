package import Model
package import Uploads

/// What the status shows of an upload besides the state of its machine.
package struct UploadDocument: Sendable {
    /// The progress of an order to send readings again.
    package struct Resend: Sendable {
        package enum State: String, Sendable {
            case running, done, failed
        }

        package var state = State.running
        package var sent: UInt64 = 0
        package var refused: UInt64 = 0
        /// Refused readings that are no longer in the ring.
        package var missing: UInt64 = 0
        /// Why it has failed, or why the last reading was refused.
        package var reason: String?
        /// Why the last attempt has failed, while it is repeated.
        package var obstacle: String?

        package init() {}

        package func write(to json: inout JSONWriter) {
            json.object { json in
                json.member("state", state.rawValue)
                json.member("sent", sent)
                json.member("refused", refused)
                json.member("missing", missing)
                json.member("reason", reason)
                json.member("last_error", obstacle)
            }
        }
    }

    /// On the network, in this process; `nil` if the sink does not count them.
    package var bytes: UInt64?
    /// `nil` until the upload has run for long enough.
    package var bytesPerMonth: UInt64?
    /// In this calendar month, also of earlier processes; `nil` without a `monthly_budget`.
    package var monthlyUse: MonthlyUse?
    /// The last order of this process.
    package var resend: Resend?

    package init() {}
}
