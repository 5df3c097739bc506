import GPIOLines
import Model
import Testing

/// An open contact with a filter capacitor reads low until its new pull-up has charged it.
struct FirstLevelTests {
    @Test(arguments: [false, true]) func `a line that is still rising gives no false first level`(byKernel: Bool) {
        var bench = LineBench(debounce: .milliseconds(50), byKernel: byKernel, settles: true)
        #expect(bench.readings.isEmpty && bench.machine.deadline == at(100))
        let time: Double = byKernel ? 64 : 4
        bench.rise(time)
        bench.tick(70)
        #expect(bench.readings == [level(true, time)])
    }

    @Test func `that rise is no pulse, but the next one is`() {
        var bench = LineBench(mode: .count, debounce: .milliseconds(20), settles: true)
        bench.rise(4)
        bench.fall(100)
        bench.rise(200)
        bench.tick(1000)
        #expect(bench.readings == [count(0, 4), count(1, 1000)])
    }

    @Test func `a first level that has lasted for the debounce is stored before the next`() {
        var bench = LineBench(debounce: .milliseconds(20), settles: true)
        bench.rise(30)
        bench.tick(100)
        #expect(bench.readings == [level(false, 0), level(true, 30)])
    }

    @Test func `a float that never rests still gets a first level`() {
        var bench = LineBench(debounce: .milliseconds(20), settles: true)
        for time in stride(from: 5.0, to: 100, by: 10) {
            bench.rise(time)
            bench.fall(time + 5)
        }
        #expect(bench.readings == [level(false, 0)])
    }
}
