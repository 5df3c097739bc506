import Glibc
import Model
import Testing

@testable import GPIOLines

/// Requests to the kernel, and the errors for its refusals.
@Suite struct RequestTests {
    private func settings(_ debounce: Duration, edge: GPIOSettings.Edge? = nil) -> GPIOSettings {
        GPIOSettings(chip: "gpiochip0", line: .number(3), edge: edge, debounce: debounce)
    }

    @Test func theDriverDebouncesShortPulsesThatTheKernelWouldSuppress() {
        #expect(settings(.milliseconds(2)).kernelDebounce == .zero)
        #expect(settings(.milliseconds(150)).kernelDebounce == .milliseconds(150))
        // 100 Hz with a bounce at each edge.
        var bench = LineBench(debounce: .milliseconds(2))
        for start in stride(from: 10.0, to: 110, by: 10) {
            bench.rise(start - 0.5)
            bench.fall(start - 0.2)
            bench.rise(start)
            bench.fall(start + 5)
        }
        bench.tick(200)
        let levels = stride(from: 10.0, to: 110, by: 10).flatMap { [level(true, $0), level(false, $0 + 5)] }
        #expect(bench.readings.dropFirst() == levels[...])
    }

    @Test(arguments: [ENODEV, ENXIO])
    func theErrorForAChipWithoutEdgeSupportNamesTheSettingsToUse(code: Int32) {
        let error = Chip.requestError(code, chip: "gpiochip4", user: "", settings(.zero))
        #expect(error.code == .unsupported)
        #expect(error.message.contains("gpiochip4 does not report edges on this line"))
        #expect(error.message.contains("set edge = \"none\", and interval"))
        let sampled = Chip.requestError(
            code, chip: "gpiochip4", user: "", settings(.zero, edge: GPIOSettings.Edge.none))
        #expect(!sampled.message.contains("report edges"))
    }
}
