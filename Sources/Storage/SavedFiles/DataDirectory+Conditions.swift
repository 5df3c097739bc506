import Environment
package import Model
import Posix
import Synchronization

extension DataDirectory {
    /// What has gone wrong in this run.
    struct Findings {
        var openedAt = Duration.zero
        /// When each loss was found.
        var losses: [String: Duration] = [:]
        var repairs: [String: (text: String, at: Duration)] = [:]
        /// Of the files that their owners write themselves.
        var failures: [String: String] = [:]
        var backupFailure: String?
        var isCheckingBackup: Bool = false
    }

    /// A daily look at the status finds it.
    private static let reportTime = Duration.seconds(86_400)
    /// A worn card stalls for seconds now and then.
    private static let stallLimit = Duration.seconds(15)

    /// Records damage. The loss of a file that the gateway makes again counts as a repair.
    package func report(_ verdict: FileVerdict, of name: String) {
        switch verdict {
        case .sound: break
        case .lost(let text) where DataFile(path: name)?.worth != .replaceable:
            let loss = DataLoss(file: name, text: text, time: clock.timestamp.wall)
            state.withLock { [now] in $0.findings.losses[name] = now }
            changeInventory { inventory in
                inventory.expected.remove(name)
                inventory.record(loss)
            }
            log(.error, name, loss.condition.text)
        case .lost(let text):
            changeInventory { $0.expected.remove(name) }
            report(.repairable(text), of: name)
        case .repairable(let text):
            state.withLock { [now] in $0.findings.repairs[name] = (text, now) }
            log(.warning, name, text)
        }
    }

    /// Looks in the background for files that were deleted while the gateway runs. Those that memory has are written
    /// again. Call it about once a minute.
    package func checkPresence() {
        guard state.withLock({ !exchange(&$0.isCheckingPresence, with: true) }) else { return }
        Task(executorPreference: thread) { [self] in
            defer { state.withLock { $0.isCheckingPresence = false } }
            // Without its card, the directory is another one, or none.
            guard let device, Self.device(of: path) == device else { return }
            for name in state.withLock({ $0.inventory.expected.subtracting($0.queue.files) }).sorted() {
                checkPresence(of: name)
            }
        }
    }

    /// Reads in the background how the last nightly backup has ended. Call it about once a minute.
    package func checkBackup() {
        guard state.withLock({ !exchange(&$0.findings.isCheckingBackup, with: true) }) else { return }
        Task(executorPreference: thread) { [self] in
            let reason = try? File.read("\(path)/\(DataFile.backupFailure.pattern)", limit: 1024)
            state.withLock { state in
                state.findings.backupFailure = reason.map { String(decoding: $0, as: UTF8.self) }
                state.findings.isCheckingBackup = false
            }
        }
    }

    private func checkPresence(of name: String) {
        let (isStore, isInMemory) = state.withLock { ($0.stores[name] != nil, $0.files[name] != nil) }
        guard isStore || isInMemory else {
            guard !isOnDisk(name), let kind = DataFile(path: name) else { return }
            let advice = kind == .ring ? "; let the uploads finish before you restart" : ""
            return report(.lost("\(name) was deleted: the next stop loses \(kind.contents)\(advice)"), of: name)
        }
        guard ["", DataFile.copySuffix].contains(where: { !File.exists("\(path)/\(name)\($0)") }) else { return }
        report(.repairable("\(name) or its copy was deleted, and is written again"), of: name)
        markChanged(name)
    }

    /// Says why a file that its owner writes itself cannot be saved; `nil` once it can.
    package func setFailure(_ reason: String?, of name: String) {
        state.withLock { $0.findings.failures[name] = reason }
    }

    /// The latest loss of each file, however long ago.
    package var losses: [DataLoss] { state.withLock { $0.inventory.losses } }

    /// `true` if this run has found the file lost.
    package func wasLost(_ name: String) -> Bool { state.withLock { $0.findings.losses[name] != nil } }

    /// Ends the reports about a folder or a file, as what was lost has been replaced.
    package func forgetLosses(in folder: String) {
        changeInventory { $0.losses.removeAll { $0.file.hasPrefix(folder) } }
    }

    /// Why changes are not saved; `nil` while they are.
    package var failure: String? {
        state.withLock { [now] state in
            switch state.queue.progress() {
            case .failed(let reason): reason
            case .waiting(let since) where now - since >= Self.stallLimit: Self.diskHangs
            case .waiting, .saved: state.findings.failures.min { $0.key < $1.key }?.value
            }
        }
    }

    /// - Parameter isLasting: `true` for a lost file whose report must not end with the time.
    package func conditions(isLasting: (String) -> Bool = { _ in false }) -> [Condition] {
        let (findings, losses) = state.withLock { ($0.findings, $0.inventory.losses) }
        let current = losses.filter { isLasting($0.file) || age(of: $0, findings) < Self.reportTime }
        let repairs = findings.repairs.filter { now - $0.value.at < Self.reportTime }.sorted { $0.key < $1.key }
        let unsaved = failure.map {
            Condition(
                .saveFailing, "",
                "changes are not saved, and a restart would lose them; free space on the card, or replace it (\($0))")
        }
        let backup = findings.backupFailure.map {
            Condition(.backupFailed, "", "the nightly backup has failed: \($0)")
        }
        return [forbiddenFiles ?? unsaved, backup].compactMap(\.self)
            + current.conditions(.dataLost, limit: 8, others: { "\($0) more files are lost" }, each: \.condition)
            + repairs.conditions(.fileRepaired, others: { "\($0) more files were damaged" }) {
                Condition(.fileRepaired, $0.key, $0.value.text)
            }
    }

    private var forbiddenFiles: Condition? {
        let names = state.withLock { $0.forbidden }.sorted()
        guard let first = names.first else { return nil }
        let files = names.count == 1 ? first : "\(first) and \(names.count - 1) more files"
        return Condition(
            .saveFailing, "", "the gateway's user may not read \(files), so changes are not saved; \(ownerRemedy)",
            remedy: ownerRemedy)
    }

    /// The wall clock may be wrong, so it counts only for the time before this run.
    private func age(of loss: DataLoss, _ findings: Findings) -> Duration {
        if let foundAt = findings.losses[loss.file] { return now - foundAt }
        let byClock = Duration.milliseconds(clock.timestamp.wall.rawValue &- loss.time.rawValue)
        return max(now - findings.openedAt, byClock)
    }
}
