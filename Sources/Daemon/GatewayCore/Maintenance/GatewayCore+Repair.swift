import Environment
import Model
import RingLog

extension GatewayCore {
    /// The reason why the ring cannot be read now; `nil` if it can.
    package var repairRefusal: String? {
        if isStopping { return "the gateway is about to stop" }
        guard isMemoryOnly else { return nil }
        let reason = ring.memoryOnlyReason.map { " (\($0))" } ?? ""
        return "disk not writable\(reason): what cannot be read now may still be intact"
    }

    /// Own readings that were damaged and have come back from peers since the last repair was ordered.
    package var restoredByRepair: Int {
        maintenance.repair.map { ring.restoredReadings - $0.restoredBefore } ?? 0
    }

    /// Begins a ``RepairPass``. Does nothing if one is under way.
    mutating func orderRepair(now: MonotonicInstant) {
        guard repairRefusal == nil, !(maintenance.repair?.isUnderWay ?? false) else { return }
        maintenance.repair = RepairPass(
            segments: ring.segmentCount, restoredBefore: ring.restoredReadings, now: now)
    }

    /// Reads the next segment if it is due.
    mutating func readForRepair(now: MonotonicInstant) {
        guard var pass = maintenance.repair, pass.wake != nil, maintenance.scrub?.isReading != true else { return }
        defer { maintenance.repair = pass }
        if let refusal = repairRefusal { return pass.end(because: refusal) }
        while let segment = pass.nextSegment(now: now) {
            guard let plan = ring.scrubPlan(of: segment) else {
                pass.skip(now: now)
                continue
            }
            pass.begin(now: now)
            directives.append(.read(ReaderWork(plan)))
        }
        if pass.state == .done { report(pass) }
    }

    mutating func repaired(_ result: ScrubResult, damaged: Int, now: MonotonicInstant) {
        maintenance.repair?.hasRead(result, damaged: damaged, now: now)
        if let repair = maintenance.repair, repair.state == .done { report(repair) }
    }

    private mutating func report(_ pass: RepairPass) {
        let text = "ring repair finished: \(pass.damaged) damaged readings found"
        directives.append(.report(Report(pass.damaged > 0 ? .warning : .notice, text)))
    }
}
