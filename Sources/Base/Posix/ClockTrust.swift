import CCovey
import Glibc

/// The rule that decides whether the wall clock is right. A board without a battery-backed clock boots in 1970, or at
/// the time of its last shutdown, and is wrong until a time service corrects it. A hardware clock without a battery, as
/// in a Raspberry Pi 5, does not help.
package enum ClockTrust: String, Hashable, Sendable, CaseIterable {
    /// Right if the kernel reports the clock as synchronised, or if the machine has its time from a hardware clock or a
    /// hypervisor and the time is plausible.
    case auto
    /// Always right: for machines set by other means.
    case always
    /// Right only if the kernel reports the clock as synchronised (`adjtimex`).
    case ntp

    /// - Parameter earliest: Unix time that was reached before. A clock behind it is wrong.
    func isTrustedNow(earliest: Int = 0) -> Bool {
        switch self {
        case .always: true
        case .ntp: Self.isSynchronized
        case .auto:
            Self.isSynchronized
                || (Self.hasHardwareTime && Self.isPlausible(time(nil), earliest: earliest))
        }
    }

    private static var isSynchronized: Bool {
        var isRefused = false
        return covey_kernel_clock_is_synchronised(&isRefused) || (isRefused && TimeService.shared.isSynchronized)
    }

    /// `true` if the system has its time from the hardware clock. If that clock had stopped, the system starts with the
    /// time of its last shutdown or of its image, and the two differ. A hardware clock may run in local time.
    static func isFromHardwareClock(hardware: Int, system: Int) -> Bool {
        let difference = abs(hardware - system)
        let quarter = 900
        let rest = min(difference % quarter, quarter - difference % quarter)
        return difference <= 14 * 3600 + 60 && rest <= 60
    }

    /// `true` if the wall clock may be right at `now`.
    static func isPlausible(_ now: Int, earliest: Int) -> Bool {
        now > max(1_735_689_600, earliest)  // 2025-01-01: earlier than this program, so surely wrong
    }

    /// Determined at the start, because a time service may set either clock later.
    private static let hasHardwareTime: Bool = {
        if let text = try? File.readText("/sys/class/rtc/rtc0/since_epoch", limit: 64),
            let seconds = Int(text.filter(\.isNumber))
        {
            return isFromHardwareClock(hardware: seconds, system: time(nil))
        }
        let processor = (try? File.readText("/proc/cpuinfo", limit: 16384)) ?? ""
        return processor.contains(" hypervisor")
    }()
}
