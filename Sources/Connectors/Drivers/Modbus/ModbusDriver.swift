import ConnectorKit
import Devices
package import Modbus
import Model

/// `modbus`: polls the registers of one unit.
struct ModbusDriver: LocalDriver {
    let settings: ModbusSettings

    func run(_ port: any LocalPort) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            // The wait for a bus with many silent devices is long, and each request has its own timeout.
            group.addTask { try await port.every(.seconds(10)) {} }
            var reader = settings.profile.reader
            // It keeps the connection open between polls.
            var bus = try ModbusBus.shared(by: settings)
            try await port.every(settings.interval, answersQuestions: true) {
                bus = try ModbusBus.shared(by: settings)
                let (next, poll) = await bus.use(for: settings.profile) { [reader] device in
                    var reader = reader
                    let poll = reader.poll(device)
                    return (reader, poll)
                }
                reader = next
                // A poll that was stopped has not failed.
                try Task.checkCancellation()
                if case .line = poll.failure { port.reached(false) } else { port.reached(true) }
                // The device may have been switched since the poll, but then the next one corrects this.
                if case .flag(let isOn) = poll.decoded.measurements.first(where: { $0.metric == settings.relay })?.value
                {
                    port.report(isOn: isOn)
                }
                await port.deliver(poll.decoded, raw: Array(poll.transcript.joined(separator: "\n").utf8))
            }
        }
    }
}

extension ModbusProfile {
    package var reader: ModbusReader {
        ModbusReader(registers, limits: limits, isSunSpec: isSunSpec, base: sunSpecBase)
    }
}
