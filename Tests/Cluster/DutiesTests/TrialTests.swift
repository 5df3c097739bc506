import Duties
import Model
import SiteVersions
import Testing

@Suite struct VersionTrialTests {
    private let old = SiteVersion.Key(number: 1, id: 1)
    private let new = SiteVersion.Key(number: 2, id: 2)

    @Test func `peers learn of a version only after its hold`() throws {
        var (north, south) = (VersionMachine(stored: []), VersionMachine(stored: []))
        let header = north.nextHeader(id: 2, author: "north", time: UnixTime(1))
        _ = north.step(.peers(alive: ["south"]), now: .zero)
        func transfers(after event: VersionMachine.Event) -> Int {
            var count = 0
            for case .send(let bytes, _) in north.step(event, now: .zero) {
                for case .send(let answer, _) in south.step(.message(bytes, from: "north"), now: .zero) {
                    for case .transfer in north.step(.message(answer, from: "south"), now: .zero) { count += 1 }
                }
            }
            return count
        }
        #expect(transfers(after: .held([header.key])) + transfers(after: .stored(header)) == 0 && !south.isBehind)
        #expect(transfers(after: .held([])) == 1)
    }

    @Test func `a hold waits for the board's set-up, and ends with its failure`() throws {
        var trial = VersionTrial()
        trial.hold(new, inUse: old)
        #expect(trial.advance(inUse: new, for: .seconds(20), setup: .pending) == nil && trial.held == [new])
        var passing = try VersionTrial(encoded: trial.encoded)
        #expect(passing.advance(inUse: new, for: .seconds(3), setup: .settled) == nil && passing.held == [new])
        #expect(passing.advance(inUse: new, for: .seconds(4), setup: .settled) == nil && passing.held.isEmpty)
        #expect(trial.advance(inUse: new, for: .seconds(21), setup: .failed("no port")) == .withdraw([new]))
        #expect(trial.refusal(of: new) == "no port" && trial.refusal(of: old) == nil)
    }

    @Test(arguments: [false, true]) func `a version is refused only if the crashes follow it`(isCause: Bool) throws {
        var trial = VersionTrial()
        trial.watch(new, inUse: old)
        for _ in 0..<3 {
            #expect(trial.refusal(of: new) == nil)
            _ = trial.crashed()
            trial = try VersionTrial(encoded: trial.encoded)
        }
        #expect(trial.refusal(of: new) != nil && trial.refusal(of: old) == nil)
        #expect(
            trial.advance(inUse: old, for: .seconds(300), setup: .settled) == .resolve && trial.refusal(of: new) == nil)
        if !isCause { _ = trial.advance(inUse: new, for: .seconds(300), setup: .settled) }
        for _ in 0..<5 { _ = trial.crashed() }
        #expect((trial.refusal(of: new) != nil) == isCause)
    }

    @Test func `the first site file stays through any crashes`() {
        var trial = VersionTrial()
        trial.watch(old, inUse: nil)
        for _ in 0..<3 { _ = trial.crashed() }
        #expect(trial.refusal(of: old) == nil)
    }
}

@Suite struct SetupMachineTests {
    @Test func `repairs are asked for at growing intervals, and new settings at once`() {
        var machine = SetupMachine()
        var times: [Int] = []
        for second in 0..<2000
        where machine.step(
            wanted: second < 1500 ? "a" : "b", isWorking: second < 100, isUnitBusy: false, now: .seconds(second))
        {
            times.append(second)
            machine.answered(error: second < 1500 ? nil : "no port", now: .seconds(second))
        }
        #expect(times == [0, 105, 125, 165, 245, 405, 725, 1325, 1500])
        #expect(machine.state == .failed("no port"))
    }

    @Test func `a working board is checked once an hour`() {
        var machine = SetupMachine()
        let times = (0..<8000).filter { second in
            defer { machine.answered(error: nil, now: .seconds(second)) }
            return machine.step(wanted: "a", isWorking: true, isUnitBusy: false, now: .seconds(second))
        }
        #expect(times == [0, 3600, 7200])
    }

    @Test(arguments: [false, true]) func `a slow unit is waited for, and a missing one is not`(isBusy: Bool) {
        var machine = SetupMachine()
        let asked = (0..<120).count {
            machine.step(wanted: "a", isWorking: false, isUnitBusy: isBusy, now: .seconds($0))
        }
        #expect(isBusy ? asked == 1 && machine.state == .asked(at: .zero) : asked > 1)
    }
}
