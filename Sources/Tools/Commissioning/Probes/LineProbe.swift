import Console
package import Devices
package import GPIOLines
import Gateway
import GatewayRuntime
package import Model
import Posix
package import TOMLConfiguration
import Threads

/// Reads GPIO lines once, as the gateway would.
package enum LineProbe {
    /// The current value of a configured line.
    package struct Level: Sendable {
        package let device: String
        /// Chip and line.
        package let place: String
        /// `nil` if it cannot be read now.
        package let value: Value?
        /// The reason; `nil` if there is none.
        package let fault: String?
    }

    /// The values of all configured lines. Throws a ``Failure`` for a line that this machine does not have.
    package static func levels(of configuration: GatewayConfiguration) async throws -> [Level] {
        var levels: [Level] = []
        for device in configuration.devices {
            guard case .gpio(let source) = device.source else { continue }
            let place = "\(source.settings.chip) line \(source.settings.line)"
            do {
                let sample = try await value(of: source.settings, within: .seconds(1))
                levels.append(Level(device: device.id, place: place, value: sample?.value, fault: nil))
            } catch let error as GPIOError where error.isLasting {
                throw Failure(.usage, "\(device.id): \(error)")
            } catch {
                levels.append(Level(device: device.id, place: place, value: nil, fault: "\(error)"))
            }
        }
        return levels
    }

    /// The first value; `nil` if none came in time. Throws the driver's error.
    package static func value(of settings: GPIOSettings, within limit: Duration) async throws -> Sample? {
        let driver = GPIODriver(settings)
        let (samples, sample) = AsyncStream.makeStream(of: Sample.self, bufferingPolicy: .bufferingOldest(1))
        let port = DriverPort(
            clock: SystemClock(), emit: { for value in $0 { sample.yield(value) } }, heartbeat: {})
        let thread = try ThreadExecutor(name: "gpio")
        defer { thread.retire() }
        return try await withThrowingTaskGroup(of: Sample?.self) { group in
            group.addTask(executorPreference: thread) {
                try await driver.run(port)
                return nil
            }
            group.addTask {
                for await value in samples { return value }
                return nil
            }
            group.addTask {
                try await Task.sleep(for: limit)
                return nil
            }
            defer { group.cancelAll() }
            return try await group.next() ?? nil
        }
    }
}

extension GPIOError {
    /// `true` if the settings must change. Other errors may be those of this user, or of another program's.
    fileprivate var isLasting: Bool { [.invalidSettings, .noChip, .ambiguousChip, .noLine].contains(code) }
}
