import Decoders
import Devices
import Model
import Testing

/// A Tasmota with DS18B20 probes. Each probe's temperature is its place in the alphabet, so that values show their probe.
@Suite struct ProbeTests {
    private var state = DeviceState(id: DeviceID("d"), createdAt: start)
    private var settings = DecoderSettings()
    private var stored: [Reading] = []
    private var outcome: DeviceOutcome
    private var second: Int64 = 0

    init() { outcome = state.process([], now: start) }

    /// Sends the probes with these one-letter ids, and returns the stored temperatures.
    @discardableResult
    private mutating func send(_ ids: String, retained: Bool = false) -> [Double] {
        let members = ids.utf8.enumerated().map { place, id in
            let name = ids.count == 1 ? "DS18B20" : "DS18B20-\(place + 1)"
            return #""\#(name)":{"Id":"0316\#(UnicodeScalar(id))","Temperature":\#(id - 64)}"#
        }
        second += 1
        let input = RoutedMessage(
            message: message("{\(members.joined(separator: ","))}", topic: "tele/d/SENSOR", retained: retained),
            decoder: DecoderKind.tasmota.makeDecoder(settings), stamp: stamp(second * 1000))
        if state.needsRecall(for: [input]) { state.recall(stored, for: [input]) }
        outcome = state.process([input], now: after(.seconds(second)))
        for reading in outcome.readings { stored = stored.filter { $0.series != reading.series } + [reading] }
        return outcome.readings.compactMap(\.value.asNumber)
    }

    private var hasFault: Bool { state.health.renumberedProbes != nil }

    @Test mutating func `a name that passes to a known probe has no value until its own returns`() {
        send("A")
        #expect(send("AB") == [1, 2])
        #expect(send("B") == [] && hasFault)
        #expect(outcome.sourceReports.compactMap(\.end?.metric) == ["DS18B20.Temperature"])
        #expect(outcome.counts.rejected.total == 1)
        #expect(send("AB") == [1, 2] && !hasFault)
        #expect(send("A") == [1] && state.health.replacedProbe == nil)
    }

    @Test mutating func `only the names after a failed probe end`() {
        send("ABC")
        #expect(send("AC") == [1])
        #expect(state.health.renumberedProbes?.contains("of DS18B20-2 are") == true)
    }

    @Test mutating func `an unknown probe is a replacement, with one notice`() {
        send("AB")
        #expect(send("AC") == [1, 3] && outcome.notices.count == 1)
        #expect(send("AC") == [1, 3] && outcome.notices.isEmpty)
        #expect(!hasFault && state.health.replacedProbe != nil && state.health.mixing == nil)
    }

    @Test mutating func `an added probe replaces none that is still there`() {
        send("BC")
        #expect(send("ABC") == [3] && hasFault)
    }

    @Test mutating func `the fault outlasts a restart, and ends when the owner accepts the order`() {
        send("ABC")
        send("BC")
        state = DeviceState(id: DeviceID("d"), createdAt: start)
        state.recall(stored, for: [])
        #expect(hasFault && send("BC") == [])
        state.acceptProbeOrder()
        #expect(send("BC") == [2, 3] && !hasFault && state.health.mixing == nil)
        #expect(send("ABC") == [3], "the acceptance is used up")
    }

    @Test mutating func `an order that was accepted at a peer holds after a takeover`() {
        send("ABC")
        var standby = state
        send("BC")
        state.acceptProbeOrder()
        send("BC")
        _ = standby.activeOnPeer(now: start)
        state = standby
        #expect(send("BC") == [2, 3])
    }

    @Test mutating func `a retained message changes nothing`() {
        send("AB")
        send("BC", retained: true)
        #expect(!hasFault && state.retainedReadings.isEmpty && send("AB") == [1, 2])
    }

    @Test mutating func `a selected path ends too`() {
        settings.paths = [PathSetting(path: "DS18B20-1.Temperature", metric: "frost")]
        #expect(send("ABC") == [1] && send("BC") == [])
        #expect(outcome.sourceReports.compactMap(\.end?.metric) == ["frost"])
    }
}
