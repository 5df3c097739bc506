import Duties
import Model
import SiteVersions
import StateSimulator

// A history is a few episodes, each of which ends at rest.
//
// | property | when | statement |
// |---|---|---|
// | one holder | at rest | exactly one gateway does each duty |
// | none undone | at rest | the meter is polled, as some gateway reaches it |
// | one configuration | at rest | all have the same newest version, and use the newest that they can |
// | set aside | at rest | of two versions from both sides of a partition, all report the one that has lost |
// | contained | a site file that crashes gateways | only its author crashes, and no gateway keeps it |
// | the last one acts | all but one off | it does every duty within 10 s |
// | quick takeover | one power cut | every duty goes on within 6 s |
// | duties stay | a return | no duty moves |

extension SiteSimulation {
    /// Longer than a gateway counts as unable.
    private static let restTime = Duration.seconds(70)
    private static let takeoverTime = Duration.seconds(6)

    func runEpisodes(seed: UInt64) {
        for board in boards { start(board) }
        apply(SiteFile(), on: boards[0])
        rest()
        for _ in 0..<4 where violations.isEmpty {
            scheduler.pick([turmoil, turmoil, oneCut, oneCut, lostCard, splitApply, blackout, lastOne, fatalFile])()
            rest()
        }
    }

    private func expect(_ condition: Bool, _ property: String, _ details: @autoclosure () -> String) {
        guard !condition else { return }
        note("VIOLATED \(property)")
        violations.append("\(property): \(details())")
    }

    private func workers(_ duty: Duty) -> [String] {
        boards.filter { $0.process?.working.contains(duty.id) ?? false }.map(\.name)
    }

    // MARK: Rest

    /// Repairs everything, except that only one gateway may reach the devices.
    private func rest() {
        note("all is repaired")
        hasFaults = false
        for board in boards {
            board.cutFrom = []
            start(board)
        }
        scheduler.pick(boards).reachesDevices = true
        scheduler.run(for: Self.restTime)
        // Several failing gateways are tried in turn.
        if !boards.allSatisfy(\.reachesDevices) { scheduler.run(for: Self.restTime) }
        let files = boards.compactMap(usable).map(SiteFile.init)
        for duty in files.flatMap(\.duties) {
            expect(workers(duty).count == 1, "one holder", "\(duty.name) is done by \(workers(duty))")
        }
        expect(scheduler.now - lastPoll < .seconds(2), "none undone", "the meter was last polled at \(lastPoll.text)")
        let newest = boards.map { $0.process?.versions.versions.first?.key }
        expect(Set(newest).count == 1, "one configuration", "the newest versions are \(newest)")
        for board in boards {
            expect(
                board.process?.applied == usable(on: board)?.header.key, "one configuration",
                "\(board.name) uses another")
        }
    }

    // MARK: Episodes

    /// A minute of all faults, while the site file changes.
    private func turmoil() {
        hasFaults = true
        for _ in 0..<20 {
            scheduler.run(for: scheduler.time(upTo: .seconds(8)))
            let board = scheduler.pick(boards)
            let other = scheduler.pick(boards)
            switch scheduler.random() % 10 {
            case 0, 1: cutPower(board)
            case 2, 3: start(board)
            case 4: partition(boards.filter { _ in scheduler.chance(percent: 50) })
            case 5: board.cutFrom.insert(other.index)
            case 6: for board in boards { board.cutFrom = [] }
            case 7: board.pausedUntil = scheduler.now + scheduler.time(upTo: .seconds(12))
            case 8: board.reachesDevices = scheduler.chance(percent: 50)
            default: apply(randomFile(), on: board)
            }
        }
    }

    private func randomFile() -> SiteFile {
        var file = SiteFile()
        file.hasPump = scheduler.chance(percent: 50)
        if scheduler.chance(percent: 20) { file.refusedBy = UInt8(scheduler.pick(boards).index) }
        return file
    }

    private func partition(_ part: [SimulatedBoard]) {
        note("\(part.map(\.name)) are separated from the others")
        let inside = Set(part.map(\.index))
        for board in boards {
            board.cutFrom = Set(boards.map(\.index).filter { inside.contains($0) != inside.contains(board.index) })
        }
    }

    private func calm() {
        for board in boards { board.reachesDevices = true }
        scheduler.run(for: .seconds(35))
    }

    /// A board loses its power, and returns.
    private func oneCut() {
        calm()
        let victim = scheduler.pick(boards)
        cutPower(victim)
        scheduler.run(for: Self.takeoverTime)
        for duty in SiteFile().duties {
            expect(workers(duty).count == 1, "quick takeover", "\(duty.name) is done by \(workers(duty))")
        }
        scheduler.run(for: .seconds(15))
        let before = SiteFile().duties.map(workers)
        start(victim)
        for seconds in [2, 15] {
            scheduler.run(for: .seconds(seconds))
            expect(SiteFile().duties.map(workers) == before, "duties stay", "one has moved to \(victim.name)")
        }
    }

    /// All boards but one lose their power.
    private func lastOne() {
        calm()
        let survivor = scheduler.pick(boards)
        for board in boards where board !== survivor { cutPower(board) }
        scheduler.run(for: .seconds(10))
        for duty in SiteFile().duties {
            expect(workers(duty) == [survivor.name], "the last one acts", "\(duty.name) is done by \(workers(duty))")
        }
    }

    /// A board gets a new card, and must learn the site file from the others.
    private func lostCard() {
        // Only what the others can use is sure to come back.
        apply(SiteFile(), on: scheduler.pick(boards))
        scheduler.run(for: .seconds(30))
        let board = scheduler.pick(boards)
        cutPower(board)
        board.versions = []
        board.trial = VersionTrial()
    }

    private func fatalFile() {
        var file = SiteFile()
        file.isFatal = true
        let author = scheduler.pick(boards)
        apply(file, on: author)
        scheduler.run(for: .seconds(20))
        let crashed = boards.filter { $0.process == nil }.map(\.name)
        let keeping = boards.filter { $0.versions.contains { SiteFile($0).isFatal } }.map(\.name)
        expect(
            crashed == [author.name] && keeping.isEmpty, "contained", "\(crashed) have crashed, and \(keeping) keep it")
    }

    /// Both sides of a partition apply a version.
    private func splitApply() {
        partition([boards[0]])
        scheduler.run(for: .seconds(15))
        let keys = [boards[0], boards[1]].compactMap { apply(randomFile(), on: $0) }
        scheduler.run(for: .seconds(15))
        rest()
        for board in boards {
            let aside = board.process?.versions.setAside.map(\.key) ?? []
            expect(aside == [keys.min()], "set aside", "\(board.name) reports \(aside) of \(keys)")
        }
    }

    /// All boards lose their power, and return one by one.
    private func blackout() {
        for board in boards { cutPower(board) }
        hasFaults = true
        for board in boards {
            scheduler.run(for: scheduler.time(upTo: .seconds(10)))
            start(board)
        }
    }
}
