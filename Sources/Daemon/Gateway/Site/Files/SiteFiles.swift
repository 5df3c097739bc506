import HTTPAPI
import Environment
import GatewayLog
import GatewaySetup
import Logging
import Model
import Posix
import SavedFiles
import Settings
import SiteVersions
import Supervision
import Synchronization
import TOMLConfiguration

/// The shell of ``VersionMachine``: stores site files, passes them on, and tells the gateway when there is a new one.
final class SiteFiles: Sendable {
    /// Returns what would end with a configuration, each in a sentence.
    typealias LossFinder = @Sendable (GatewayConfiguration) async -> [String]

    private struct State {
        var machine: VersionMachine
        var trial: VersionTrial
        var local: GatewayConfiguration
        var applied: SiteVersion.Key?
        var fault: String?
        var renewedFiles: [String: String] = [:]
        /// A newer version that could not be written.
        var unstored: (key: SiteVersion.Key, error: String)?
        var findLosses: LossFinder = { _ in [] }
    }

    private enum Job: Sendable {
        case store([UInt8])
        case transfer(SiteVersion.Key, to: String)
        case remove(SiteVersion.Key)
    }

    /// Has an element when a version has been stored.
    let arrivals = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
    private let site: SiteSurroundings
    private let state: Mutex<State>
    /// Dropped ones follow from the next announcement again.
    private let jobs = Mailbox<Job>(capacity: 32, overflow: .dropNewest)
    /// Admits one change of the store at a time.
    private let turn = AsyncLock()

    init(
        _ site: SiteSurroundings, stored: SiteService.Stored
    ) {
        self.site = site
        state = Mutex(State(machine: VersionMachine(stored: stored.headers), trial: stored.trial, local: stored.local))
        handle(.held(stored.trial.held))
        adopt(stored.resolution, local: stored.local)
    }

    func setLossFinder(_ finder: @escaping LossFinder) { state.withLock { $0.findLosses = finder } }

    var trial: VersionTrial { state.withLock { $0.trial } }

    var machine: VersionMachine { state.withLock { $0.machine } }

    var applied: SiteVersion.Key? { state.withLock { $0.applied } }

    /// The configuration of `covey.toml` in effect.
    var local: GatewayConfiguration { state.withLock { $0.local } }

    // MARK: The gateway's configuration

    /// The configuration for a changed `covey.toml`. Fails if that does not fit the version in use, which would be
    /// lost.
    func resolve(_ local: GatewayConfiguration) async -> Result<SiteStore.Resolution, ConfigurationErrors> {
        let (applied, isEmpty) = state.withLock { ($0.applied, $0.machine.versions.isEmpty) }
        // A gateway without a site file must not wait for its disk.
        if isEmpty { return .success(SiteStore.Resolution(configuration: local)) }
        let resolution = await site.onDisk { $0.resolve(local) }
        return resolution.refused.first { $0.key == applied }.map { .failure($0.faults) } ?? .success(resolution)
    }

    /// The gateway runs with this configuration now.
    func adopt(_ resolution: SiteStore.Resolution, local: GatewayConfiguration) {
        if let key = resolution.applied { site.store.setApplied(key) }
        state.withLock { state in
            state.local = local
            state.applied = resolution.applied
            state.fault = resolution.fault
            state.renewedFiles = resolution.renewedFiles
        }
        publishStatus()
        site.fileChanges.send()
    }

    private func publishStatus() {
        let (applied, fault) = state.withLock { state in
            (state.applied, state.unstored.map { "site file \($0.key) cannot be stored: \($0.error)" } ?? state.fault)
        }
        handle(.applied(applied, fault: fault))
    }

    var conditions: [Condition] {
        let machine = machine
        let refusal = machine.status.fault.map { fault in
            let kept = machine.status.applied.map { "version \($0) stays in use" } ?? "none is in use"
            let lead =
                machine.status.applied == machine.versions.first?.key
                ? "the site file overrules a part of covey.toml" : "the newest site file is not used, and \(kept)"
            var condition = Condition(.siteFileRefused, "", "\(lead); sudo covey site says why")
            condition.ownerText = "\(lead): \(fault)"
            return condition
        }
        let withdrawal = trial.withdrawal.map {
            Condition(.siteFileWithdrawn, "\($0.key)", "site file \($0.key) is rolled back: \($0.reason)")
        }
        let unshared = state.withLock(\.renewedFiles).sorted(by: <).map { name, path in
            Condition(.fileUnshared, name, "the site still uses an earlier copy of \(path)")
        }
        return [refusal, withdrawal].compactMap(\.self) + unshared
            + machine.setAside.map { lost in
                Condition(
                    .siteVersionSetAside, "\(lost.key)",
                    "site file \(lost.key) of \(lost.author) is set aside: version \(machine.versions[0].key) was applied without knowing it"
                )
            }
    }

    // MARK: New versions

    /// Checks a site file against this gateway's own configuration, and makes it the newest version.
    ///
    /// - Parameters:
    ///   - path: The name of the file in messages.
    ///   - isForced: `true` accepts a change that interrupts the site.
    ///   - isHeld: `false` gives it to the peers without a trial.
    ///   - permit: Throws to refuse a configuration without faults. No other version can arrive meanwhile.
    /// - Returns: Its key and its notes; or its faults.
    func apply(
        _ text: [UInt8], files given: [String: [UInt8]], path: String, isForced: Bool, isHeld: Bool,
        permit: (GatewayConfiguration) throws -> Void = { _ in }
    ) async throws -> Result<(key: SiteVersion.Key, notes: [String]), ConfigurationErrors> {
        await turn.enter()
        defer { turn.leave() }
        let (machine, local, findLosses) = state.withLock { ($0.machine, $0.local, $0.findLosses) }
        guard !machine.isBehind else {
            throw APIError(
                .unavailable, "another gateway has a newer site file, which this one has not got yet",
                hint: "try again, or apply it there")
        }
        let header = machine.nextHeader(
            id: .random(in: .min ... .max), author: site.gateway, time: site.clock.timestamp.wall)
        let (version, checked) = await site.onDisk {
            $0.makeVersion(header, text: text, files: given, path: path, local: local)
        }
        guard (try? SiteVersion(encoded: version.encoded)) != nil else {
            throw APIError(
                .bodyTooLarge,
                "a site file may have \(SiteVersion.textLimit >> 10) KiB, and name \(SiteVersion.fileLimit - 3) files"
                    + " with \(SiteVersion.fileBytesLimit >> 10) KiB together")
        }
        let new: GatewayConfiguration
        do { new = try checked.get() } catch { return .failure(error) }
        if let faults = ConfigurationErrors(path: path, notes: new.siteNotes) { return .failure(faults) }
        let missing = new.siteFaults(notifiersOfPeers: site.context.names.notifiersOfPeers.all).filter { name in
            !site.context.configuration.missingSiteNames.contains { ($0.user, $0.name) == (name.user, name.name) }
        }
        if isHeld, let faults = ConfigurationErrors(path: path, missing: missing) { return .failure(faults) }
        try permit(new)
        let change = SiteFileChange(from: site.context.configuration, to: new)
        if !isForced, let interruption = change.interruption {
            throw APIError(.conflict, interruption, hint: "--force applies it anyway")
        }
        // A rollback is not held, and means to drop what is newer.
        if !isForced, isHeld, let dropped = change.removals(unseenBy: await entries(ofBaseOf: text)) {
            throw APIError(
                .conflict,
                "nothing was changed: this file is not based on the present version, and would remove \(dropped)",
                hint: "use sudo covey edit or the text of sudo covey site show, or apply it anyway with --force")
        }
        let losses = await findLosses(new)
        if let error = await write(version, isHeld: isHeld) {
            throw APIError(
                .unavailable,
                "nothing was changed, as a new password or file of the site file cannot be stored: \(error)",
                hint: "check the card, or apply it on another gateway")
        }
        return .success((header.key, new.siteNotes.map { $0.text(path: path) } + change.notes + losses))
    }

    /// Returns the entries of the version on which the text is based; none if that version is unknown.
    private func entries(ofBaseOf text: [UInt8]) async -> Set<ElementName> {
        guard let name = VersionLine.version(in: String(decoding: text, as: UTF8.self)),
            let base = try? await version(named: name)
        else { return [] }
        let ofBoard = local.file.map { FileEntries($0).sharedNames } ?? []
        let entries = FileEntries(SettingsFile(bytes: base.text, path: "/site.toml"), beside: ofBoard)
        return entries.names.union(entries.sharedNames)
    }

    /// The stored version with this number, or with this number and id.
    func version(named name: String) async throws(APIError) -> SiteVersion {
        let keys = machine.versions.map(\.key)
        let found = machine.keys(named: name)
        guard found.count == 1, let version = await site.onDisk({ $0.version(found[0]) }) else {
            let hint =
                keys.isEmpty
                ? "covey site apply FILE gives it one" : "it has " + keys.map(\.description).joined(separator: ", ")
            throw APIError(
                .notFound,
                found.count > 1 ? "several versions have the number \(name)" : "this gateway has no such site file",
                hint: hint)
        }
        return version
    }

    /// Returns the error; `nil` for success.
    private func write(_ version: SiteVersion, isHeld: Bool = false) async -> String? {
        let before = trial
        let key = version.header.key
        var trial = before
        if isHeld {
            trial.hold(key, inUse: applied)
        } else if machine.versions.allSatisfy({ $0.key < key }) {
            trial.watch(key, inUse: applied)
        }
        let error = await site.onDisk { [trial] store -> String? in
            do { try store.add(version, trial: trial == before ? nil : trial) } catch { return "\(error)" }
            return nil
        }
        guard error == nil else { return error }
        // A working disk has the trial before the version can crash the gateway.
        _ = await site.store.files.waitUntilSaved(patience: nil)
        state.withLock { [trial] in $0.trial = trial }
        handle(.held(trial.held))
        state.withLock { if $0.unstored.map({ $0.key <= version.header.key }) ?? false { $0.unstored = nil } }
        handle(.stored(version.header))
        site.fileChanges.send()
        arrivals.offer(())
        return nil
    }

    // MARK: Trial

    /// `nil` without a trial. A person waits for the end of a hold.
    private var trialInterval: Duration? {
        guard trial.isRunning else { return nil }
        return trial.held.isEmpty ? .seconds(1) : .milliseconds(250)
    }

    /// Advances the trial until the task is cancelled.
    ///
    /// - Parameter setup: The state of the board's services for the configuration in effect.
    func runTrial(holdTime: Duration, setup: () -> VersionTrial.Setup) async throws {
        var versions: [SiteVersion.Key?] = []
        var since = Duration.zero
        let changes = site.configurationChanges()
        while await changes.next(every: trialInterval) {
            await turn.enter()
            defer { turn.leave() }
            let before = trial
            let inUse = applied
            let now = site.clock.uptime
            let present = [machine.versions.first?.key, inUse]
            if exchange(&versions, with: present) != present { since = now }
            var trial = before
            let directive = trial.advance(inUse: inUse, for: now - since, setup: setup(), holdTime: holdTime)
            guard trial != before else { continue }
            since = now
            await site.onDisk { [trial] store in
                store.save(trial)
                if case .withdraw(let keys) = directive { keys.forEach(store.remove) }
            }
            _ = await site.store.files.waitUntilSaved(patience: nil)
            if case .withdraw(let keys) = directive { for key in keys { handle(.withdrawn(key)) } }
            state.withLock { [trial] in $0.trial = trial }
            handle(.held(trial.held))
            site.fileChanges.send()
            if directive != nil { arrivals.offer(()) }
        }
    }

    // MARK: Peers

    /// Does not block.
    func handle(_ event: VersionMachine.Event) {
        for directive in state.withLock({ $0.machine.step(event, now: site.clock.uptime) }) {
            switch directive {
            case .send(let bytes, let peer): site.link.send(bytes, on: .versions, to: peer)
            case .transfer(let key, let peer): jobs.offer(.transfer(key, to: peer))
            case .remove(let key): jobs.offer(.remove(key))
            }
        }
    }

    func receive(version bytes: [UInt8]) { jobs.offer(.store(bytes)) }

    func run() async throws {
        while let job = try await jobs.next(upTo: 1)?.first {
            await turn.enter()
            defer { turn.leave() }
            switch job {
            case .store(let bytes): await store(bytes)
            case .transfer(let key, let peer):
                if let version = await site.onDisk({ $0.version(key) }) {
                    site.link.send(version.encoded, on: .version, to: peer)
                }
            case .remove(let key): await site.onDisk { $0.remove(key) }
            }
        }
    }

    private func store(_ bytes: [UInt8]) async {
        guard let version = try? SiteVersion(encoded: bytes) else {
            return site.log.line(
                .warning, source: "site file", "a site file of another gateway cannot be read: upgrade this one")
        }
        let key = version.header.key
        guard machine.wants(key), let error = await write(version) else { return }
        site.log.line(.error, source: "site file", "site file \(key) cannot be stored: \(error)")
        guard machine.versions.allSatisfy({ $0.key < key }) else { return }
        state.withLock { $0.unstored = (key, error) }
        publishStatus()
    }
}

/// 120 random bits, in letters and digits that are hard to confuse.
package func generatePassword() -> String {
    Base32.text(of: (0..<15).map { _ in UInt8.random(in: .min ... .max) }).lowercased()
}
