import Duties
import Model
import Rules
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
// | last word | at rest | the last notification of each alarm says what is true |
// | relays follow | at rest | each relay has the state that its alarm or control wants; the safe one if the sensor is silent |
// | faults end | at rest | no gateway is dead by the phone's last word |
// | the last one acts | all but one off | frost switches the heater; frost and each death are told; the thaw waits for `min_on` |
// | both arrive | no uplink, a power cut | the beginning and the end of an alarm are told afterwards, in that order |
// | totals grow | at rest | the total is at least the greatest that any gateway has stored |
// | quick takeover | one power cut | every duty goes on within 6 s |
// | timers go on | one power cut | an alarm is raised once, at most 6 s later than without the cut |
// | energy is exact | one power cut | the total never goes back, and is right |
// | duties stay | a return | no duty moves |

extension SiteSimulation {
    /// Longer than a gateway counts as unable, and than the silence of the alarm.
    private static let restTime = Duration.seconds(70)
    private static let takeoverTime = Duration.seconds(6)

    func runEpisodes(seed: UInt64) {
        for board in boards { start(board) }
        apply(SiteFile(), on: boards[0])
        publishTemperature()
        rest()
        // It has histories of its own, as a relay that loses its state again and again is left alone for minutes.
        if seed.isMultiple(of: 25) { return unreportedReboot() }
        for _ in 0..<4 where violations.isEmpty {
            scheduler.pick([turmoil, turmoil, oneCut, oneCut, lostCard, splitApply, blackout, lastOne, deadUplink])()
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

    /// Repairs everything, except that only one gateway may reach the devices or the phone.
    private func rest() {
        note("all is repaired")
        hasFaults = false
        for board in boards {
            board.cutFrom = []
            start(board)
        }
        scheduler.pick(boards).reachesDevices = true
        scheduler.pick(boards).reachesPhone = true
        let greatest = totals.map(\.value).max() ?? 0
        scheduler.run(for: Self.restTime)
        // The sensor may have sent during the pause of a gateway, and several failing gateways are tried in turn.
        if !boards.allSatisfy({ $0.reachesDevices && $0.reachesPhone }) { scheduler.run(for: Self.restTime) }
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
        expectLastWord("quiet", isActive: temperature == nil)
        // Without readings, the last one that a gateway knows may be any.
        if let temperature {
            expectLastWord("frost", isActive: temperature < 1)
            expect(isOn(SiteFile.heater) == (temperature < 1), "relays follow", "the heater is wrong at \(temperature)")
        }
        expect(
            isOn(SiteFile.fan) == (temperature ?? 0 > 8), "relays follow", "the fan is wrong at \(temperature as Any)")
        for board in boards { expect(!isToldDead(board), "faults end", "the phone has \(board.name) as dead") }
        expect(totals.last?.value ?? 0 >= greatest, "totals grow", "\(totals.last?.value ?? 0) after \(greatest)")
    }

    private func isOn(_ device: String) -> Bool { relays[device]?.isOn ?? false }

    private func isToldDead(_ board: SimulatedBoard) -> Bool {
        messages.last { $0.subjects.contains("peer-missing \(board.name)") }?.isActive ?? false
    }

    private func expectLastWord(_ alarm: String, isActive: Bool) {
        let word = messages.last { $0.alarm == alarm }?.isActive ?? false
        expect(word == isActive, "last word", "the phone has \(alarm) as \(word ? "active" : "cleared")")
    }

    // MARK: Episodes

    /// A minute of all faults, while the weather and the site file change.
    private func turmoil() {
        hasFaults = true
        for _ in 0..<20 {
            scheduler.run(for: scheduler.time(upTo: .seconds(8)))
            let (board, other) = (scheduler.pick(boards), scheduler.pick(boards))
            switch scheduler.random() % 14 {
            case 0, 1: cutPower(board)
            case 2, 3: start(board)
            case 4: partition(boards.filter { _ in scheduler.chance(percent: 50) })
            case 5: board.cutFrom.insert(other.index)
            case 6: for board in boards { board.cutFrom = [] }
            case 7: board.pausedUntil = scheduler.now + scheduler.time(upTo: .seconds(12))
            case 8:
                (board.reachesDevices, board.reachesPhone) = (
                    scheduler.chance(percent: 50), scheduler.chance(percent: 40)
                )
            case 9: apply(randomFile(), on: board)
            case 10: set(SiteFile.fan, isOn: scheduler.chance(percent: 50))
            case 11:
                let device = scheduler.pick([SiteFile.heater, SiteFile.fan])
                note("a person overrides \(device) on \(board.name)")
                step(
                    board,
                    rules: .order(
                        .override(device: device, isOn: scheduler.chance(percent: 50), length: .seconds(10)), ticket: 0)
                )
            default:
                temperature = scheduler.pick([nil, 0, 0, 10, 10])
                broker = board.index
                note("the sensor has \(temperature.map { "\($0)" } ?? "nothing") for \(board.name)")
            }
        }
    }

    /// The fan loses its state, and only its periodic report shows that.
    private func unreportedReboot() {
        note("the fan reboots")
        relays[SiteFile.fan] = SimulatedRelay()
        rest()
    }

    private func randomFile() -> SiteFile {
        var file = SiteFile()
        file.limit = scheduler.pick([1, 2, 3])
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
        temperature = 10
        for board in boards { (board.reachesDevices, board.reachesPhone) = (true, true) }
        scheduler.run(for: .seconds(35))
    }

    /// Frost begins or the sensor stops, and a board loses its power while the timer runs.
    private func oneCut() {
        calm()
        let victim = scheduler.pick(boards)
        let (alarm, time) = scheduler.pick([("frost", SiteFile.hold), ("quiet", SiteFile.silence)])
        let (began, firstMessage, firstTotal) = (scheduler.now, messages.count, max(0, totals.count - 1))
        temperature = alarm == "frost" ? 0 : nil
        scheduler.run(for: .seconds(1) + scheduler.time(upTo: time - .seconds(3)))
        cutPower(victim)
        scheduler.run(for: Self.takeoverTime)
        for duty in SiteFile().duties {
            expect(workers(duty).count == 1, "quick takeover", "\(duty.name) is done by \(workers(duty))")
        }
        scheduler.run(for: time)
        let told = messages[firstMessage...].filter { $0.alarm == alarm }
        let delay = told.first.map { $0.at - began - time }
        expect(
            told.count == 1 && delay.map { $0 > .seconds(-1.5) && $0 < Self.takeoverTime } ?? false, "timers go on",
            "\(alarm) is told \(told.count) times, the first \(delay?.text ?? "never") late")
        let before = SiteFile().duties.map(workers)
        start(victim)
        scheduler.run(for: .seconds(2))
        expect(SiteFile().duties.map(workers) == before, "duties stay", "one has moved to \(victim.name)")
        scheduler.run(for: .seconds(15))
        expect(SiteFile().duties.map(workers) == before, "duties stay", "one has moved to \(victim.name)")
        let since = totals[firstTotal...]
        expect(
            zip(since, since.dropFirst()).allSatisfy { $0.value <= $1.value }, "energy is exact", "the total goes back")
        guard let first = since.first, let last = since.last else { return }
        let error = last.value - first.value - (last.at - first.at).inSeconds
        expect(abs(error) < 0.5, "energy is exact", "the total is off by the energy of \(error) s")
    }

    /// All boards but one lose their power, and a short frost comes.
    private func lastOne() {
        calm()
        let survivor = scheduler.pick(boards)
        broker = survivor.index
        for board in boards where board !== survivor { cutPower(board) }
        scheduler.run(for: scheduler.time(upTo: .seconds(10)))
        let first = messages.count
        temperature = 0
        scheduler.run(for: SiteFile.hold + Self.takeoverTime + .seconds(6))
        expect(isOn(SiteFile.heater), "the last one acts", "the heater is off in the frost")
        expect(
            messages[first...].contains { $0.alarm == "frost" && $0.isActive }, "the last one acts",
            "the frost is not told")
        temperature = 10
        scheduler.run(for: max(.zero, (relays[SiteFile.heater]?.offFrom ?? .zero) - scheduler.now) + .seconds(3))
        expect(!isOn(SiteFile.heater), "the last one acts", "the heater stays on after its minimum time")
        scheduler.run(for: .seconds(10))
        for board in boards where board !== survivor {
            expect(isToldDead(board), "the last one acts", "the death of \(board.name) is not told")
        }
    }

    /// An alarm begins and ends while no gateway reaches the phone, and one of them loses its power.
    private func deadUplink() {
        calm()
        let first = messages.count
        for board in boards { board.reachesPhone = false }
        for (value, time) in [(0.0, SiteFile.hold + .seconds(4)), (10, .seconds(3))] {
            temperature = value
            scheduler.run(for: time)
        }
        cutPower(scheduler.pick(boards))
        scheduler.run(for: scheduler.time(upTo: .seconds(20)))
        for board in boards { board.reachesPhone = true }
        scheduler.run(for: Self.takeoverTime + .seconds(2))
        let told = messages[first...].filter { $0.alarm == "frost" }.map(\.isActive)
        expect(told == [true, false], "both arrive", "the phone has got \(told)")
    }

    /// A board gets a new card, and must learn everything from the others.
    private func lostCard() {
        // Only what the others can use is sure to come back.
        apply(SiteFile(), on: scheduler.pick(boards))
        temperature = scheduler.pick([nil, 0])
        scheduler.run(for: .seconds(30))
        let board = scheduler.pick(boards)
        cutPower(board)
        board.wipeCard()
        temperature = scheduler.pick([nil, 0, 10])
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

    /// All boards lose their power during an alarm, which ends meanwhile.
    private func blackout() {
        calm()
        temperature = 0
        scheduler.run(for: SiteFile.hold + scheduler.time(upTo: .seconds(4)))
        for board in boards { cutPower(board) }
        temperature = 10
        hasFaults = true
        for board in boards {
            scheduler.run(for: scheduler.time(upTo: .seconds(10)))
            start(board)
        }
    }
}
