import Glibc
import RingLog
import SupervisionCore
package import Devices
package import GatewayLog
package import Logging
package import Model
import Posix
import SavedFiles
package import TOMLConfiguration

extension Gateway {
    /// Opens the data directory and makes all parts. None of them runs yet. Throws a ``GatewayError`` or an
    /// ``InstanceLockError``, whose texts say what to do.
    ///
    /// - Parameters:
    ///   - drivers: Drivers that replace those of configured devices, for hardware that the configuration cannot
    ///     describe.
    ///   - patience: The timeouts of the drivers.
    ///   - threshold: The log level, which a reload may change.
    ///   - joinsSite: `false` for a visit of the cluster, which must get neither the site file nor duties.
    package static func open(
        _ local: GatewayConfiguration, logger: Logger, drivers: [DeviceID: any Driver] = [:],
        patience: DriverTimeouts = DriverTimeouts(), threshold: LogThreshold = LogThreshold(.notice),
        joinsSite: Bool = true
    ) async throws -> Gateway {
        do {
            try File.makeDirectory(local.gateway.dataDirectory)
        } catch {
            // The gateway runs without the directory. Opening its files reports the fault.
            guard error.isDiskError else { throw error }
        }
        // systemd has made the directory already. If it is missing and cannot be made, opening the socket reports that.
        let socket = local.api.socket
        if let slash = socket.lastIndex(of: "/") { try? File.makeDirectory(String(socket[..<slash])) }
        let lock = try InstanceLock(directory: local.gateway.dataDirectory)
        let clock = SystemClock(trust: local.gateway.clock)
        let log = LimitedLog(logger: logger, clock: clock)
        let logger = log.logger
        warnAboutOwner(of: local.gateway.dataDirectory, logger)
        let files = try DataDirectory(owning: local.gateway.dataDirectory, clock: clock) { level, file, text in
            log.line(Logger.Level(level), source: "file \(file)", burst: 5, text)
        }
        let crashes = CrashRecord(gateway: local.gateway.name, files: files, socket: socket, clock: clock, log: log)
        let store = SiteStore(files)
        if crashes.ending == .crash { store.recordCrash() }
        // What follows may crash, and the next start must know.
        files.flush()
        let stored = SiteService.Stored(local: local, store: store)
        // Connections need the secrets that it has repaired.
        files.flush()
        let configuration = stored.resolution.configuration
        do {
            var random = SystemRandomNumberGenerator()
            let storage = try Storage.open(configuration, files: files, now: clock.now, random: &random)
            for finding in storage.findings { logger.warning("\(finding)") }
            if let newest = storage.ring.inventory.newest { clock.distrustTimes(reached: newest) }

            if let fault = stored.resolution.fault { logger.error("the newest site file is not used: \(fault)") }
            let assembly = try Assembly(
                stored, joinsSite: joinsSite, storage: storage, clock: clock, crashes: crashes, log: log)
            return try await Gateway(assembly, drivers: drivers, patience: patience, threshold: threshold, lock: lock)
        } catch {
            // A start that fails with a message is no crash, but the site file may be its cause.
            crashes.stop()
            store.recordCrash()
            await files.close()
            throw error
        }
    }

    /// A start with `sudo covey run` leaves files that the service cannot read afterwards.
    private static func warnAboutOwner(of folder: String, _ logger: Logger) {
        var status = stat()
        guard stat(folder, &status) == 0, ![0, geteuid()].contains(status.st_uid) else { return }
        let owner = getpwuid(status.st_uid).map { String(cString: $0.pointee.pw_name) } ?? "\(status.st_uid)"
        let remedy = "before that user runs the gateway again, run sudo chown -R \(owner) \(folder)"
        logger.warning("\(folder) belongs to user \(owner), who cannot read the files that this run writes; \(remedy)")
    }
}

extension Logger.Level {
    fileprivate init(_ level: DataDirectory.Level) {
        switch level {
        case .notice: self = .notice
        case .warning: self = .warning
        case .error: self = .error
        }
    }
}
