// Pure.
import Environment
package import Model

extension KeyRotation {
    // MARK: Orders

    /// The reason why no change can begin now, with what to do; `nil` if one can.
    package var refusal: String? {
        if others.isEmpty {
            return "this gateway knows no other: put another key into its key_file, and reload it"
        }
        if wanted.isChanging {
            return "change \(wanted.rotation?.id.number ?? 0) of the key is under way: covey key rotate --status"
        }
        if wanted.keys.count >= KeyState.maxKeys {
            return "\(wanted.keys.count) keys are known, the most there may be"
        }
        return nil
    }

    mutating func begin(_ key: KeySecret, skipping: [NodeID]) {
        guard !wanted.isChanging, !wanted.contains(key.id), wanted.keys.count < KeyState.maxKeys else { return }
        wanted.keys.append(key)
        change(to: key.id, skipping: skipping)
    }

    mutating func skip(_ nodes: [NodeID]) {
        guard var rotation = wanted.rotation, rotation.stage != .done else { return }
        let new = nodes.filter { rotation.awaited.contains($0) && !rotation.skipped.contains($0) }
        rotation.skipped = Array((rotation.skipped + new).sorted().prefix(KeyReport.maxSkipped))
        wanted.rotation = rotation
    }

    /// Changes back to the old key. All gateways have it, so the change waits for none that is away.
    mutating func abort() {
        guard let rotation = wanted.rotation, rotation.stage != .done,
            let before = wanted.keys.first(where: { $0.id != rotation.target })
        else { return }
        change(to: before.id, skipping: others.filter { !alive.contains($0) })
    }

    private mutating func change(to target: UInt32, skipping: [NodeID]) {
        greatest += 1
        adopt(RotationID(number: greatest, node: node), target, skipping)
    }

    /// Joins a change that is greater than the present one.
    private mutating func adopt(_ id: RotationID, _ target: UInt32, _ skipping: [NodeID]) {
        var rotation = Rotation(id: id, target: target, stage: wanted.contains(target) ? .installed : .lacking)
        let before = wanted.rotation.flatMap { $0.stage == .done ? nil : $0.awaited } ?? []
        rotation.awaited = (before.filter { $0 != node && !others.contains($0) } + others).sorted()
        rotation.skipped = skipping.filter { rotation.awaited.contains($0) }.sorted()
        // A gateway that has only the new key has nothing left to do.
        if wanted.keys.count == 1, wanted.contains(target) {
            rotation.stage = .done
            rotation.awaited = []
            rotation.skipped = []
        }
        wanted.rotation = rotation
        removesAt = nil
        asksAt = nil
    }

    // MARK: Reports and messages of peers

    mutating func receiveReport(_ report: KeyReport?, of other: NodeID, _ directives: inout [KeyDirective]) {
        guard other != node else { return }
        reports.removeAll { $0.node == other }
        guard let report else { return }
        reports.append((other, report))
        reports.sort { $0.node < $1.node }
        greatest = max(greatest, report.id.number)
        let isNews = wanted.rotation.map { $0.id < report.id } ?? true
        if isNews {
            // If the change is done and this gateway does not have its key, the key file was changed by hand since.
            guard report.stage != .done || wanted.contains(report.target) else { return }
            adopt(report.id, report.target, report.skipped)
            directives.append(.notice("change \(report.id.number) of the cluster's key has begun"))
        } else if let rotation = wanted.rotation, rotation.id == report.id {
            guard rotation.target != report.target else { return skip(report.skipped) }
            // A gateway on a new card has used the id again, before it had heard of earlier changes. Only that one
            // renumbers.
            if rotation.id.node == node, rotation.stage != .done {
                change(to: rotation.target, skipping: rotation.skipped)
            }
        }
    }

    mutating func receive(_ bytes: [UInt8], from other: NodeID, _ directives: inout [KeyDirective]) {
        guard let message = try? KeyMessage(bytes: bytes) else { return }
        switch message {
        case .wanted(let id):
            guard let rotation = state.rotation, rotation.id == id,
                let key = state.keys.first(where: { $0.id == rotation.target })
            else { return }
            directives.append(.frame(KeyMessage.key(id, key).bytes, to: other))
        case .key(let id, let key):
            guard var rotation = wanted.rotation, rotation.id == id, rotation.stage == .lacking,
                rotation.target == key.id, identify(key.bytes) == key.id, wanted.keys.count < KeyState.maxKeys
            else { return }
            wanted.keys.append(key)
            rotation.stage = .installed
            wanted.rotation = rotation
        // The core has the records of members, and passes the result on as new members.
        case .forget: break
        }
    }

    // MARK: Stages

    /// Implements the table of ``KeyRotation``, row by row. Only the stored state decides.
    mutating func advance(now: MonotonicInstant, _ directives: inout [KeyDirective]) {
        guard let rotation = state.rotation, rotation.id == wanted.rotation?.id,
            rotation.stage == wanted.rotation?.stage
        else {
            // The state is being stored. The answer of the disk is the next step.
            asksAt = nil
            removesAt = nil
            return
        }
        switch rotation.stage {
        case .lacking: requestKey(rotation, now: now, &directives)
        case .installed:
            asksAt = nil
            if maySpeak(rotation) { use() }
        case .using:
            let isComplete = rotation.awaited.allSatisfy { hasReported($0, rotation, .using) }
            guard isComplete, rotation.awaited == wanted.rotation?.awaited else { return removesAt = nil }
            guard let moment = removesAt else { return removesAt = now.advanced(by: Self.settling) }
            if moment <= now { finish() }
        case .done: removesAt = nil
        }
    }

    private func hasReported(_ other: NodeID, _ rotation: Rotation, _ stage: KeyStage) -> Bool {
        report(of: other).map { $0.isAbout(rotation) && $0.stage >= stage } ?? false
    }

    private func maySpeak(_ rotation: Rotation) -> Bool {
        if reports.contains(where: { $0.report.isAbout(rotation) && $0.report.stage >= .using }) { return true }
        guard let wanted = wanted.rotation else { return false }
        return wanted.awaited.allSatisfy { wanted.skipped.contains($0) || hasReported($0, rotation, .installed) }
    }

    private mutating func use() {
        guard let target = wanted.rotation?.target, let key = wanted.keys.first(where: { $0.id == target }) else {
            return
        }
        wanted.keys = [key] + wanted.keys.filter { $0.id != target }
        wanted.rotation?.stage = .using
    }

    private mutating func finish() {
        removesAt = nil
        guard let target = wanted.rotation?.target else { return }
        wanted.keys.removeAll { $0.id != target }
        wanted.rotation?.stage = .done
        wanted.rotation?.awaited = []
        wanted.rotation?.skipped = []
    }

    /// Requests the key from the peers that have it, one after the other.
    private mutating func requestKey(_ rotation: Rotation, now: MonotonicInstant, _ directives: inout [KeyDirective]) {
        if let moment = asksAt, moment > now { return }
        let holders = reports.filter { entry in
            entry.report.isAbout(rotation) && entry.report.stage >= .installed
                && alive.contains(entry.node)
        }
        asksAt = now.advanced(by: Self.pause)
        guard let next = holders.first(where: { $0.node > asked ?? $0.node }) ?? holders.first else { return }
        asked = next.node
        directives.append(.frame(KeyMessage.wanted(rotation.id).bytes, to: next.node))
    }

    // MARK: Status

    /// The gateways that a change under way waits for, ascending, with their stages. Empty if no change is under way.
    package var waitsFor: [(node: NodeID, stage: KeyStage?)] {
        guard let rotation = state.rotation, rotation.stage != .done else { return [] }
        let needed: KeyStage = rotation.stage >= .using ? .using : .installed
        return rotation.awaited.compactMap { other in
            guard !hasReported(other, rotation, needed), needed == .using || !rotation.skipped.contains(other) else {
                return nil
            }
            let report = report(of: other)
            return (other, report?.isAbout(rotation) == true ? report?.stage : nil)
        }
    }
}

extension KeyReport {
    fileprivate func isAbout(_ rotation: Rotation) -> Bool { id == rotation.id && target == rotation.target }
}
