import Model
import Testing

@testable import Rules

/// Alarms compare the last value of a sensor that is offline, so no older one may take its place.
@Suite struct LastValueTests {
    private let source = SiteSeries(Series(device: DeviceID("air"), metric: "t"))

    private func reading(_ number: Double, at seconds: Int, _ kind: Observation.Kind = .sent) -> Observation {
        Observation(source: source, value: .number(number), time: .seconds(seconds), kind: kind)
    }

    /// The ring had 10 at the start. Then the sensor has sent 1, and has gone offline.
    private func offlineSensor() -> CurrentValues {
        var values = CurrentValues()
        var stored = reading(10, at: 0, .undated)
        stored.origin = .ring
        for observation in [stored, reading(1, at: 100), reading(1, at: 120, .ended)] {
            values.observe(observation, named: "air/t")
        }
        return values
    }

    @Test(arguments: [(50, 1.0), (110, 8.0)])
    func `the last value of a peer counts only if it is later`(seconds: Int, expected: Double) {
        var values = offlineSensor()
        values.keep(reading(8, at: seconds))
        #expect(values.lastValue(of: source)?.number == expected)
    }

    @Test func `a peer without a last value does not revive the one from before the start`() {
        var values = offlineSensor()
        values.keep(reading(1, at: 120, .ended))
        #expect(values.lastValue(of: source)?.number != 10)
    }
}
