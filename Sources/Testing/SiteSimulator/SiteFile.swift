import Duties
import SiteVersions

/// The part of a site file that changes in a history, and the duties that follow from it.
struct SiteFile {
    static let meter = Duty("device meter")
    static let pump = Duty("device pump")
    static let phone = Duty("notify phone")

    var hasPump = false
    /// The index of a gateway that cannot use this version; 255 for none.
    var refusedBy = UInt8.max
    /// It crashes each gateway within three seconds.
    var isFatal = false

    init() {}

    init(_ version: SiteVersion) {
        hasPump = version.text[0] != 0
        refusedBy = version.text[1]
        isFatal = version.text[2] != 0
    }

    var text: [UInt8] { [hasPump ? 1 : 0, refusedBy, isFatal ? 1 : 0] }

    var duties: [Duty] { [Self.meter, Self.phone, Duty("alarm frost")] + (hasPump ? [Self.pump] : []) }
}
