import CCovey
import Testing

@testable import Posix

@Suite("Trust in the wall clock")
struct ClockTrustTests {
    /// 2026-11-21 08:00 UTC.
    private static let now = 1_795_248_000

    @Test(
        "A hardware clock counts only if the system has its time from it, in any time zone",
        arguments: [
            (0, true), (3600, true), (-3600 - 30, true), (20_700, true),
            // Without a battery it begins in 1970, and the system at its last shutdown or at the time of its image.
            (-now, false), (-now + 40, false), (400, false), (3 * 86_400, false),
        ])
    func hardwareClock(ahead: Int, isQueuedOffline: Bool) {
        #expect(ClockTrust.isFromHardwareClock(hardware: Self.now + ahead, system: Self.now) == isQueuedOffline)
    }

    @Test("A clock that is behind stored readings or behind this program is wrong")
    func plausible() {
        #expect(ClockTrust.isPlausible(Self.now, earliest: 0))
        #expect(ClockTrust.isPlausible(Self.now, earliest: Self.now - 60))
        #expect(!ClockTrust.isPlausible(Self.now, earliest: Self.now + 60))
        #expect(!ClockTrust.isPlausible(1_700_000_000, earliest: 0))
    }

    @Test("The kernel's clock is synchronised if its flag says so or if its error stays small")
    func kernelClock() {
        let (ok, error, unsynchronised): (Int32, Int32, Int32) = (0, 5, 0x40)
        #expect(covey_is_synchronised(ok, 0, 16_000_000, 16_000_000))
        #expect(!covey_is_synchronised(error, unsynchronised, 16_000_000, 16_000_000))
        #expect(!covey_is_synchronised(-1, 0, 0, 0))
        // chrony without `rtcsync` does not change the flag. The error grows once chrony is stopped.
        #expect(covey_is_synchronised(error, unsynchronised, 21_000, 350))
        #expect(!covey_is_synchronised(error, unsynchronised, 1_200_000, 350))
    }
}
