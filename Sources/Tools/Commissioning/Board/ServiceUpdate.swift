import Console
import Model

/// A file of mosquitto or keepalived, as it should be.
struct ServiceFile {
    /// What makes a change take effect.
    enum Effect {
        case none, reloadBroker, restartBroker, restartKeepalived
    }

    let path: String
    /// `nil` if it should not exist.
    let text: String?
    var access = BoardSystem.Access.everybody
    let effect: Effect
    /// `true` if the present file has stray text. It is then set aside, as it may have lines of a person too.
    var isDamaged = false
}

/// Changes the files of mosquitto and keepalived together, and restarts what must be. If a service does not start, the
/// board returns to its last working files. They are in a journal until then, so this also holds after a power cut in
/// between.
struct ServiceUpdate {
    private static let journal = BoardServices.stateFolder + "/undo.json"
    private static let database = "/var/lib/mosquitto/mosquitto.db"

    let system: BoardSystem
    let files: [ServiceFile]

    /// Starts a service that has failed, but not one that a person has stopped, unless its files change.
    ///
    /// - Parameter startsAll: `true` also starts those.
    func perform(startsAll: Bool) throws -> BoardServices.Outcome {
        let unfinished = system.read(Self.journal).flatMap { JSONValue($0.utf8) }
        let changed = files.filter { file in
            unfinished?[file.path] != nil
                || (file.text == nil ? system.has(file.path) : system.read(file.path) != file.text)
        }
        let earlier = changed.map { file in
            let text = unfinished?[file.path].map(\.string) ?? system.read(file.path)
            return ServiceFile(path: file.path, text: text, access: file.access, effect: file.effect)
        }
        var effects = Set(changed.map(\.effect))
        let hasKeepalived = files.contains { $0.effect == .restartKeepalived && $0.text != nil }
        func needsStart(_ service: String) -> Bool {
            startsAll ? !isActive(service) : hasFailed(service)
        }
        if needsStart("mosquitto") { effects.insert(.restartBroker) }
        if hasKeepalived, needsStart("keepalived") { effects.insert(.restartKeepalived) }
        if !changed.isEmpty { try keep(earlier) }
        var outcome = BoardServices.Outcome(changed: changed.map(\.path))
        outcome.damaged = changed.filter {
            $0.effect != .none && $0.text != nil && ($0.isDamaged || system.read($0.path) == nil)
        }
        .compactMap { system.setAside($0.path) }
        do {
            outcome.setAside = try apply(changed, effects)
        } catch let failure as Failure where !changed.isEmpty {
            let hasReturned =
                (try? apply(earlier, effects.union([.restartBroker]))) != nil
                || earlier.allSatisfy { system.read($0.path) == $0.text }
            if hasReturned { system.remove(Self.journal) }
            throw Failure(.unhealthy, failure.message + (hasReturned ? "; the board has its earlier set-up" : ""))
        }
        system.remove(Self.journal)
        return outcome
    }

    private func keep(_ earlier: [ServiceFile]) throws {
        var json = JSONWriter()
        json.object { json in for file in earlier { json.member(file.path, file.text) } }
        try system.write(String(decoding: json.bytes, as: UTF8.self), to: Self.journal, access: .root)
    }

    /// Returns the new name of mosquitto's database, if that was set aside.
    private func apply(_ changed: [ServiceFile], _ effects: Set<ServiceFile.Effect>) throws -> String? {
        // With its old files, so that it removes the old address.
        if effects.contains(.restartKeepalived) { try system.run("systemctl stop keepalived") }
        for file in changed {
            if let text = file.text {
                try system.write(text, to: file.path, access: file.access)
            } else {
                system.remove(file.path)
            }
        }
        if effects.contains(.restartKeepalived) || changed.contains(where: { $0.path == BrokerFiles.dropInFile }) {
            try system.run("systemctl daemon-reload")
        }
        // The broker first, or the board would take the address and lose it again.
        let setAside = Result { try updateBroker(effects) }
        if effects.contains(.restartKeepalived) {
            // Its unit succeeds without a start if it has no file.
            guard restart("keepalived") else {
                throw Failure(.unhealthy, "keepalived does not start: journalctl -u keepalived shows why")
            }
        }
        return try setAside.get()
    }

    private func updateBroker(_ effects: Set<ServiceFile.Effect>) throws -> String? {
        if effects.contains(.restartBroker) { return try restartBroker() }
        guard effects.contains(.reloadBroker) else { return nil }
        // Clients whose login is still valid stay connected.
        return isActive("mosquitto") && system.succeeds("systemctl reload mosquitto") ? nil : try restartBroker()
    }

    /// A power cut may leave a database with which mosquitto never starts again.
    private func restartBroker() throws -> String? {
        // The second attempt keeps a passing fault from costing a sound database.
        if restart("mosquitto") || restart("mosquitto") { return nil }
        let aside = Self.database + ".damaged"
        if system.move(Self.database, to: aside) {
            if restart("mosquitto") { return aside }
            system.move(aside, to: Self.database)
        }
        throw Failure(
            .unhealthy,
            "mosquitto does not start: journalctl -u mosquitto and /var/log/mosquitto/mosquitto.log show why")
    }

    private func isActive(_ service: String) -> Bool { system.succeeds("systemctl is-active --quiet \(service)") }

    /// On a slow board, systemd never reaches its limit of restarts, and the service stays `activating`.
    private func hasFailed(_ service: String) -> Bool {
        system.succeeds("systemctl is-failed --quiet \(service)")
            || system.succeeds(
                "systemctl is-active \(service) | grep -qx activating && systemctl show --value -p NRestarts \(service) | grep -qvx 0"
            )
    }

    private func restart(_ service: String) -> Bool {
        system.succeeds("systemctl reset-failed \(service) 2>/dev/null; systemctl restart \(service)")
    }
}
