import Console
package import Gateway
import Glibc
import Posix
import Settings
import TOMLConfiguration

/// Sets up, updates, repairs and removes Covey's files for Debian's mosquitto and keepalived, as root.
///
/// A person begins that with `covey init`. From then on `covey-setup.service` follows the gateway's requests.
package struct BoardServices {
    package struct Outcome {
        /// The paths of the files that were written or removed.
        package var changed: [String] = []
        /// The new name of mosquitto's database, if that was set aside.
        package var setAside: String?
        /// The copies of damaged files that were written anew.
        package var damaged: [String] = []
        /// The password files that were made again from their copies.
        package var restored: [String] = []
    }

    /// Only root may enter it.
    static let stateFolder = "/var/lib/covey-setup"
    /// It exists from `covey init --address` on, so that a site can get its address back after a site file without one.
    private static let consentFile = stateFolder + "/site"

    private let system: BoardSystem
    /// That of `covey.toml`.
    private let folder = Paths.folder(of: ServiceCommand.configuration)

    package init(_ system: BoardSystem = BoardSystem()) { self.system = system }

    private var hasSiteFiles: Bool {
        system.has(BrokerFiles.site.settingsFile)
            || system.read(InstalledAddress.keepalivedFile)?.hasPrefix(AddressFiles.mark) ?? false
    }

    /// `true` if the board updates the set-up of the site's address by itself.
    package var followsSite: Bool { hasSiteFiles || system.has(Self.consentFile) }

    private var passwords: BoardPasswords { BoardPasswords(system: system, folder: folder) }
    private var hasBoardFiles: Bool { !hasSiteFiles && system.has(BrokerFiles.board.settingsFile) }

    /// Makes damaged password files of a board without a site again.
    package func repairPasswords() throws -> Outcome {
        try exclusively { Outcome(restored: hasBoardFiles ? try passwords.repair() : []) }
    }

    /// Does what a gateway asks for, if a person has set up that kind of broker before.
    ///
    /// - Parameter setup: `nil` for a site without an address.
    package func follow(_ setup: BrokerSetup?) throws -> Outcome {
        // The request may have a damaged password. The gateway asks again with the right one.
        if setup != nil, case let repair = try repairPasswords(), !repair.restored.isEmpty { return repair }
        return try exclusively {
            guard let setup else { return try removeAddress() }
            guard setup.address == nil ? hasBoardFiles : followsSite else { return Outcome() }
            return try update(setup, startsAll: false)
        }
    }

    /// Sets up the board at a person's command.
    @discardableResult
    package func install(_ setup: BrokerSetup) throws -> Outcome {
        try exclusively {
            let outcome = try update(setup, startsAll: true)
            for service in setup.address == nil ? ["mosquitto"] : ["mosquitto", "keepalived"] {
                try system.run("systemctl is-enabled --quiet \(service) || systemctl enable --quiet \(service)")
            }
            return outcome
        }
    }

    /// Takes the board out of the site's address for good. Returns `false` if it had no part in one.
    package func uninstall() throws -> Bool {
        try exclusively {
            guard followsSite else { return false }
            _ = try removeAddress()
            system.remove(Self.consentFile)
            // A file that is still there is a person's own, and needs the service.
            if !system.has(InstalledAddress.keepalivedFile) { try system.run("systemctl disable --quiet keepalived") }
            return true
        }
    }

    private func update(_ setup: BrokerSetup, startsAll: Bool) throws -> Outcome {
        guard let address = setup.address else {
            let outcome = try ServiceUpdate(system: system, files: boardFiles(setup)).perform(startsAll: startsAll)
            try passwords.keep()
            return outcome
        }
        try AddressConflicts(host: address.host, port: address.port, system: system)
            .check(isInstalled: AddressFiles.areInstalled(for: address.host, on: system))
        let installed = InstalledAddress(folder: system.place(of: folder))
        guard let interface = installed.wantedInterface(for: address.host) ?? installed.interface,
            interface.utf8.allSatisfy({ isalnum(Int32($0)) != 0 || "_.:-".utf8.contains($0) }),
            let files = AddressFiles(setup, interface: interface, folder: folder)
        else { throw Failure(.unhealthy, "no network interface of this board can have \(address.host)") }
        // They may have a person's additions.
        let replaced = BrokerFiles.board.paths.filter(system.has).flatMap { path in
            [
                ServiceFile(path: path + ".old", text: system.read(path), access: .root, effect: .none),
                BrokerFiles.removal(of: path),
            ]
        }
        let outcome = try ServiceUpdate(
            system: system, files: replaced + files.files(on: system)
        ).perform(
            startsAll: startsAll)
        try keepConsent()
        return outcome
    }

    private func keepConsent() throws {
        if !system.has(Self.consentFile) { try system.write(AddressFiles.mark, to: Self.consentFile, access: .root) }
    }

    /// The settings get only the lines that they lack, as a person may have changed them.
    private func boardFiles(_ setup: BrokerSetup) throws -> [ServiceFile] {
        let files = BrokerFiles.board
        let main = system.place(of: BrokerFiles.mosquittoFolder + "/mosquitto.conf")
        let present = MosquittoSettings(file: main) ?? MosquittoSettings("")
        let written = system.read(files.settingsFile)
        let isDamaged = written.map(BrokerFiles.isStrayText(settings:)) ?? false
        var settings =
            (isDamaged ? nil : written)
            ?? files.mark + files.listener(port: LocalBroker.port)
            + present.missingQueueLines.map { $0 + "\n" }.joined()
        for line in present.missingWatchLines where !settings.contains(line) {
            settings += (settings.hasSuffix("\n") ? "" : "\n") + line + "\n"
        }
        return try files.files(setup, settings: settings, areSettingsDamaged: isDamaged, on: system)
    }

    private func removeAddress() throws -> Outcome {
        guard hasSiteFiles else { return Outcome() }
        try keepConsent()
        let keepalived = [InstalledAddress.keepalivedFile, AddressFiles.dropInFile].filter {
            system.read($0)?.hasPrefix(AddressFiles.mark) ?? true
        }
        let isOurs = keepalived.contains(InstalledAddress.keepalivedFile)
        let files =
            keepalived.map { ServiceFile(path: $0, text: nil, effect: isOurs ? .restartKeepalived : .none) }
            + (BrokerFiles.site.paths + [BrokerFiles.dropInFile]).map(BrokerFiles.removal) + [StampPlugin.removal]
            + [
                ServiceFile(
                    path: InstalledAddress.checkFile(in: folder), text: nil, access: .gatewayProgram, effect: .none)
            ]
        return try ServiceUpdate(system: system, files: files).perform(startsAll: false)
    }

    /// The unit and a person's command may run at the same time.
    private func exclusively<Result>(_ body: () throws -> Result) throws -> Result {
        let path = system.place(of: Self.stateFolder)
        mkdir(path, 0o700)
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Failure(.unhealthy, SystemError("open", path).description) }
        defer { close(descriptor) }
        flock(descriptor, LOCK_EX)
        return try body()
    }
}
