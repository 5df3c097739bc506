import Devices
import Environment
import Model
import Testing

@testable import Drivers

@Suite struct SensorFileTests {
    @Test(arguments: ["YES", "NO"]) func `a DS18B20 needs its checksum`(word: String) {
        let text = "72 01 4b 46 7f ff 0e 10 57 : crc=57 \(word)\n72 01 4b 46 7f ff 0e 10 57 t=23125\n"
        let read = try? SensorFile(name: "w1_slave", folder: "").measurement(of: Array(text.utf8)) { _ in nil }
        #expect(read?.value == (word == "YES" ? .number(23.125) : nil))
    }

    @Test(
        arguments: [
            ("28-0316a2794cff/temperature", "127937", [:], nil), ("28-0316a2794cff/temperature", "4085875", [:], nil),
            ("3b-0316a2794cff/temperature", "400000", [:], 400), ("28-0316a2794cff/temperature", "", [:], nil),
            ("28-0316a2794cff/temperature", "0", ["w1_slave": "00 00 00 00 00 00 00 00 00 : crc=00 YES\n00 t=0"], nil),
            ("28-0316a2794cff/temperature", "0", ["w1_slave": "00 00 4b 46 7f ff 0c 10 c8 : crc=c8 YES\n00 t=0"], 0),
            ("d/in_humidityrelative_input", "45.123", ["name": "bme680"], 45.123),
            ("d/in_humidityrelative_input", "45", ["name": "si7020"], 0.045),
            ("d/in_pressure_input", "1013.25", ["name": "bme680"], 1013.25),
            ("d/in_pressure_input", "101.325", ["name": "bme680"], 1013.25),
            ("d/temp2_input", "127000", ["temp2_fault": "1"], nil),
            ("d/temp2_input", "21000", ["temp2_fault": "0"], 21),
            ("d/in_voltage0-voltage1_raw", "1000", ["in_voltage-voltage_scale": "2", "in_voltage_scale": "9"], 2),
            ("d/in_temp_raw", "100", ["in_temp_scale": "1", "in_temp_offset": ""], nil),
            ("d/in_temp_raw", "100", ["in_temp_scale": ""], nil),
        ] as [(String, String, [String: String], Double?)])
    func `the kernel's values are right, or rejected`(
        path: String, content: String, siblings: [String: String], expected: Double?
    ) {
        let parts = path.split(separator: "/").map(String.init)
        let read = try? SensorFile(name: parts[1], folder: parts[0]).measurement(of: Array(content.utf8)) {
            siblings[$0].map { Array($0.utf8) }
        }
        let start = MonotonicInstant(nanoseconds: 1_000_000_000)
        let timestamp = Timestamp(
            boot: BootID(high: 1, low: 2), uptime: Microseconds(0), wallOffset: Microseconds(1_763_700_000_000_000),
            isTrusted: true)
        var state = DeviceState(id: DeviceID("a"), createdAt: start)
        let decoded = Decoded(measurements: read.map { [$0] } ?? [])
        let outcome = state.process(
            [RoutedMessage(message: Message(topic: "a/b", payload: []), decoder: decoded, timestamp: timestamp)],
            now: start)
        #expect(outcome.readings.first?.value.asNumber == expected)
    }
}
