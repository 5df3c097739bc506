package import APIDocuments
package import Uploads

/// What the status shows of an upload besides the state of its machine.
package struct UploadFigures: Sendable {
    /// On the network, in this process; `nil` if the sink does not count them.
    package var bytes: UInt64?
    /// `nil` until the upload has run for long enough.
    package var bytesPerMonth: UInt64?
    /// In this calendar month, also of earlier processes; `nil` without a `monthly_budget`.
    package var monthlyUse: MonthlyUse?
    /// The last order of this process.
    package var resend: ResendDocument?

    package init() {}
}
