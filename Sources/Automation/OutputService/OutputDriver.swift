package import Devices
package import Environment
import Model
package import Outputs
import Posix
import Synchronization

/// The gateway's side of one output. It sends the heartbeats and commands, and emits each level as a reading.
/// If its supervisor stops it, or it hangs, the line returns to its safe level.
package final class OutputDriver: Driver {
    package enum Event: Sendable {
        /// Why the output cannot be switched; `nil` if it can.
        case notReadyReason(String?)
        case result(ticket: UInt64, refusal: CommandRefusal?)
        case level(Bool)
    }

    package let blocksThread = true
    private let settings: OutputSettings
    private let path: String
    private let probe: @Sendable () async -> Void
    private let events: @Sendable (Event) -> Void
    private let connection = Mutex<PacketSocket?>(nil)
    private let lastLevel = Mutex<Bool?>(nil)

    /// `probe` precedes each heartbeat, and must return only if the gateway works.
    package init(
        _ settings: OutputSettings, socket: String, probe: @escaping @Sendable () async -> Void,
        events: @escaping @Sendable (Event) -> Void
    ) {
        self.settings = settings
        path = socket
        self.probe = probe
        self.events = events
    }

    /// Makes a service that still runs release the former outputs. A gateway with outputs does that by connecting.
    package static func releaseAll(socket: String) { (try? PacketSocket.connected(to: socket))?.send(.release) }

    /// Returns `false` if the command was not sent.
    package func perform(ticket: UInt64, verb: String, argument: String?, before: MonotonicInstant) -> Bool {
        connection.withLock {
            $0?.send(.perform(ticket: ticket, verb: verb, argument: argument, before: before)) ?? false
        }
    }

    /// Switches off whatever `min_on` says. Returns `false` if that was not sent.
    package func stop(ticket: UInt64) -> Bool { connection.withLock { $0?.send(.stop(ticket: ticket)) ?? false } }

    /// `nil` without a connection to the service.
    package var level: Bool? { lastLevel.withLock(\.self) }

    /// Reconnects by itself: a quarantine would keep the output unusable long after the service is back.
    package func run(_ port: DriverPort) async throws {
        var history = OutputHistory(
            safeLevel: settings.rules.safeLevel, stored: await port.lastSample(OutputHistory.metric),
            lastSignOfLife: port.lastSignOfLife)
        while true {
            port.heartbeat()
            do {
                let reason = await serve(try PacketSocket.connected(to: path), port, &history)
                port.emit(history.disconnected(now: port.clock.timestamp))
                events(.notReadyReason("output service: " + reason))
            } catch {
                events(
                    .notReadyReason(
                        "the output service does not run (\(error)): systemctl start covey-outputs, or run covey outputs"
                    ))
            }
            try await port.clock.sleep(for: .seconds(1))
        }
    }

    /// Returns the reason for the end of the connection.
    private func serve(_ socket: PacketSocket, _ port: DriverPort, _ history: inout OutputHistory) async -> String {
        socket.send(.open(settings.name, fingerprint: settings.fingerprint))
        connection.withLock { $0 = socket }
        defer {
            connection.withLock { if $0 === socket { $0 = nil } }
            lastLevel.withLock { $0 = nil }
        }
        while !Task.isCancelled {
            PacketSocket.wait(for: [socket.descriptor], nanoseconds: OutputMachine.heartbeatInterval.nanoseconds)
            switch socket.receive() {
            case .level(let level, let changedAt):
                lastLevel.withLock { $0 = level }
                let age = changedAt?.duration(to: port.clock.now)
                let now = port.clock.timestamp
                let change = age.map { now.earlier(by: Microseconds(max($0.nanoseconds, 0) / 1000)) }
                port.emit(history.reported(level, changedAt: change, now: now))
                events(.notReadyReason(nil))
                events(.level(level))
            case .result(let ticket, let refusal): events(.result(ticket: ticket, refusal: refusal))
            case .closed(let reason): return reason
            default: break
            }
            await probe()
            port.heartbeat()
            socket.send(.heartbeat)
        }
        return "disconnected, as the driver was stopped"
    }
}
