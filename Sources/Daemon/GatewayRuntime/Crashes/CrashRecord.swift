import Environment
package import GatewayLog
import Glibc
import Logging
package import Model
package import Posix
package import SupervisionCore
import Synchronization

/// The shell of ``ProcessHistory`` and ``SuspectMessages``. It keeps both in `data_dir/crashes.json`, and each suspect
/// message in the folder `set-aside`. A card that cannot be written costs only this record.
package final class CrashRecord: Sendable {
    private struct State: Equatable {
        var history: ProcessHistory
        var suspects: SuspectMessages
    }

    package let messages: MessagesInProgress
    /// How the last run has ended.
    package let ending: ProcessHistory.Ending
    private let state: Mutex<State>
    /// What the file has. Its lock admits one write at a time, while readers of ``state`` go on.
    private let saved = Mutex<State?>(nil)
    private let directory: String
    private let clock: SystemClock
    private let startedAt: MonotonicInstant
    private let log: LimitedLog
    /// That of a message which was being read when the last run crashed.
    private let lastTopic: String?

    private var folder: String { directory + "/set-aside" }
    private var uptime: Duration { startedAt.duration(to: clock.now) }

    /// Records a start. The caller must have the lock of the directory.
    package init(gateway: String, directory: String, socket: String, clock: SystemClock, log: LimitedLog) {
        self.directory = directory
        self.clock = clock
        self.log = log
        startedAt = clock.now
        messages = MessagesInProgress(path: socket + ".messages")
        let json = (try? File.read(directory + "/crashes.json", limit: 1 << 20)).flatMap { JSONValue($0) } ?? .null
        var history = ProcessHistory(json)
        var suspects = SuspectMessages(
            gateway: gateway, saved: json["suspects"]?.elements.compactMap(SuspectMessages.Entry.init) ?? [])
        ending = history.start(boot: "\(clock.boot.high) \(clock.boot.low)")
        // The copies are of this boot, so they prove a crash even if the card has not recorded the run.
        let interrupted = messages.takeInterrupted()
        for copy in interrupted {
            suspects.recordCrash(
                fingerprint: copy.fingerprint, topic: String(decoding: copy.topic, as: UTF8.self), at: clock.stamp.wall)
        }
        lastTopic = interrupted.isEmpty ? nil : suspects.own.last?.topic
        state = Mutex(State(history: history, suspects: suspects))
        if ending == .powerCut { log.logger.notice("the last run has ended with a power cut or a reset of the board") }
        keep(interrupted, of: suspects)
        update { _ in }
        if ending == .crash { for condition in conditions { log.logger.warning("\(condition.text)") } }
    }

    package var history: ProcessHistory { state.withLock { $0.history } }
    package var suspects: SuspectMessages { state.withLock { $0.suspects } }

    package var conditions: [Condition] {
        let setAside = suspects.setAside(at: clock.stamp.wall).sorted { $0.key < $1.key }
        return history.conditions(at: uptime, topic: lastTopic)
            + setAside.conditions(.messageSetAside, others: { "\($0) more messages are set aside" }) {
                fingerprint, topic in
                let name = String(fingerprint, radix: 16)
                return Condition(
                    .messageSetAside, name, "a message of \(topic) crashes gateways, and is set aside as \(name)")
            }
    }

    /// `true` while the optional parts must wait.
    package var isPaused: Bool { uptime < history.pause }

    /// Returns when the optional parts may start.
    package func waitForOptionalParts(heartbeat: () -> Void = {}) async throws {
        while isPaused {
            heartbeat()
            try await clock.sleep(for: .seconds(1))
        }
    }

    // MARK: Changes, which may block on the disk

    package func tick() { update { [uptime] in $0.history.advance(to: uptime) } }
    package func learn(_ entries: [SuspectMessages.Entry]) { update { $0.suspects.learn(entries) } }
    package func stop() { update { $0.history.stop() } }

    private func update(_ change: (inout State) -> Void) {
        saved.withLock { saved in
            let present = state.withLock { state in
                change(&state)
                return state
            }
            messages.setAside(Set(present.suspects.setAside(at: clock.stamp.wall).keys))
            guard present != saved else { return }
            var json = JSONWriter()
            json.object { json in
                present.history.write(to: &json)
                json.key("suspects")
                json.array { json in for entry in present.suspects.all { entry.write(to: &json) } }
            }
            // The conditions of the ring report a failing card. The next tick tries again.
            if (try? File.replace(directory + "/crashes.json", with: json.bytes)) != nil { saved = present }
        }
    }

    /// A file has the topic in its first line, and then the payload.
    func keep(_ copies: [MessagesInProgress.Copy], of suspects: SuspectMessages) {
        guard !copies.isEmpty else { return }
        do {
            try File.makeDirectory(folder)
            for copy in copies {
                try File.replace(
                    folder + "/" + String(copy.fingerprint, radix: 16), with: copy.topic + [0x0A] + copy.payload)
            }
        } catch {
            log.logger.warning("the message of the last crash cannot be kept: \(error)")
        }
        let wanted = suspects.own.map { String($0.fingerprint, radix: 16) }
        for name in File.names(in: folder) where !wanted.contains(name) { unlink(folder + "/" + name) }
    }
}
