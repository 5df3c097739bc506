package import ConnectorKit
package import Devices
import GPIOLines
import Model
import Posix
import Settings
import Threads

extension GPIOSource {
    /// The first level comes at once, unless the line has a long debounce.
    private static let probeLimit = Duration.milliseconds(150)

    package func probe(_ probe: DriverProbe) async -> [Finding] {
        guard !isOutput else { return [] }
        // A running gateway has requested the line, so nobody else can.
        switch probe.state {
        case .running: return [Finding(probe.check, .ok, "the gateway reads it")]
        case .failing(let reason): return [Finding(probe.check, .problem, reason)]
        case .absent:
            return [
                Finding(
                    probe.check, .warning, "the gateway does not read it yet", remedy: "sudo systemctl reload covey")
            ]
        case .stopped: break
        }
        do {
            let sample = try await firstSample(within: Self.probeLimit)
            let text = sample.map { "\($0.metric) \(String(decoding: $0.value.plainText, as: UTF8.self))" }
            return [Finding(probe.check, .ok, text ?? "it can be read")]
        } catch {
            return [Finding(probe.check, .problem, "\(error)")]
        }
    }

    /// The first value; `nil` if none came in time. Throws the driver's error.
    package func firstSample(within limit: Duration) async throws -> Sample? {
        let driver = GPIODriver(line)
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
            let first = try await group.next() ?? nil
            group.cancelAll()
            // On a busy board, the driver may fail to open its line only after the limit.
            while let result = await group.nextResult() {
                if case .failure(let error) = result, !(error is CancellationError) { throw error }
            }
            return first
        }
    }
}
