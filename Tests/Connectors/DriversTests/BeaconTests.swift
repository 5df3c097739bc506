import Devices
import Environment
import Model
import Testing

@testable import Drivers

@Suite struct BeaconTests {
    private func bytes(hex: String) -> [UInt8] {
        stride(from: 0, to: hex.count, by: 2).compactMap { UInt8(hex.dropFirst($0).prefix(2), radix: 16) }
    }

    @Test func `beacons give the values of their makers' examples`() {
        func read(_ origin: Advertisement.Origin, _ hex: String) -> String? {
            guard let decoded = Advertisement(origin, bytes(hex: hex)).decoded else { return nil }
            let values = decoded.measurements.map {
                "\($0.metric) \(String(decoding: $0.value.plainText, as: UTF8.self))" + ($0.unit.map { " \($0)" } ?? "")
            }
            return (values + decoded.rejections.map { "!" + $0.reason.rawValue }).joined(separator: "; ")
        }
        #expect(
            read(.service(0xFCD2), "40000902ca0902f6ff1a01ee")
                == "temperature 25.06 °C; temperature_2 -0.1 °C; door true; !malformed")
        #expect(read(.service(0xFCD2), "4102ca09") == "!malformed")
        #expect(
            read(.service(0xFCD2), "403b0103053c010353024869" + "02ca09")
                == "command up 5; dimmer -3; text Hi; temperature 25.06 °C")
        #expect(Advertisement(.service(0xFCD2), bytes(hex: "443a01")).isUnnumberedEvent)
        #expect(!Advertisement(.service(0xFCD2), bytes(hex: "4400093a01")).isUnnumberedEvent)
        #expect(
            read(.manufacturer(0x0499), "03291A1ECE1EFC18F94202CA0B53")
                == "temperature 26.3 °C; pressure 1027.66 hPa; voltage 2.899 V; humidity 20.5 %")
        #expect(
            read(.manufacturer(0x0499), "06170C5668C79E007000C90501D900CD004C884F")
                == "temperature 29.5 °C; humidity 55.3 %; pressure 1011.02 hPa; pm25 11.2 µg/m³; co2 201 ppm; voc_index 10; nox_index 2"
        )
        #expect(read(.manufacturer(0x0499), "068000FFFFFFFFFFFFFFFFFFFFFF00FFFFFFFFFF") == "")
        #expect(
            read(.manufacturer(0x0499), "0512FC5394C37C0004FFFC040CAC364200CDCBB8334C884F")
                == "temperature 24.3 °C; humidity 53.49 %; pressure 1000.44 hPa; voltage 2.977 V; movements 66")
        #expect(read(.manufacturer(0x0499), "058000FFFFFFFF800080008000FFFFFFFFFFFFFFFFFFFFFF") == "")
        let thermometer = "temperature -1 °C; humidity 50 %; battery 90 %; voltage 3 V"
        #expect(read(.service(0x181A), "a4c138010203fff6325a0bb801") == thermometer)
        #expect(read(.service(0x181A), "03020138c1a49cff8813b80b5a0100") == thermometer)
    }

    @Test func `damaged beacons give only values that can be stored`() {
        var random = SeededRandom(seed: 1)
        for _ in 0..<10_000 {
            let bytes = (0..<random.next() % 24).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            let values = Advertisement(.service(0xFCD2), [0x40] + bytes).decoded?.measurements ?? []
            #expect(values.allSatisfy { $0.value.asNumber?.isFinite != false && !$0.metric.isEmpty })
        }
    }
}
