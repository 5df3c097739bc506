package import ConnectorKit
import Console
import Devices
import Glibc
import Model
import Posix
package import TOMLConfiguration

/// The systemd drop-in that opens the service's sandbox as far as the configured drivers need it.
package struct DriverDropIn {
    private static let folder = "/etc/systemd/system/covey.service.d"
    private static let path = folder + "/covey-drivers.conf"

    private var lines: Set<String> = []

    package init(_ configuration: GatewayConfiguration) throws {
        let connectors =
            configuration.devices.map(\.source) + configuration.uploads.map(\.target)
            + configuration.monitoring.notifiers.map(\.target)
        for needs in connectors.map(\.sandbox) {
            lines.formUnion(needs.directives)
            allow(files: needs.files)
            for path in needs.devices { try allow(device: path) }
        }
    }

    /// The groups of the devices that the drivers open.
    package var groups: [String] {
        lines.filter { $0.hasPrefix("SupplementaryGroups=") }.flatMap {
            $0.split { $0 == "=" || $0 == " " }.dropFirst()
        }.map(String.init)
    }

    /// Empty if no driver needs one.
    private var text: String {
        if lines.isEmpty { return "" }
        return "# Written by covey init --drivers, which replaces it.\n[Service]\n"
            + lines.sorted().map { $0 + "\n" }.joined()
    }

    private var isInstalled: Bool { (try? File.readText(Self.path, limit: 1 << 16)) ?? "" == text }

    /// For `covey doctor`.
    package static func findings(_ configuration: GatewayConfiguration) -> [Finding] {
        do {
            if try DriverDropIn(configuration).isInstalled { return [] }
            return [
                Finding(
                    "sandbox", .warning, "it does not match the configured drivers", remedy: "sudo covey init --drivers"
                )
            ]
        } catch {
            return [Finding("sandbox", .problem, (error as? Failure)?.message ?? "\(error)")]
        }
    }

    /// Installs or removes the file, and restarts the service. Returns what was done.
    package func install() throws -> String {
        guard ServiceCommand.canStart(ServiceCommand.configuration) else {
            throw Failure(.usage, "--drivers changes covey.service: run it with sudo on a machine with that service")
        }
        if lines.isEmpty {
            unlink(Self.path)
        } else {
            mkdir(Self.folder, 0o755)
            do { try File.replace(Self.path, with: Array(text.utf8)) } catch {
                throw Failure(.unhealthy, error.description)
            }
            chmod(Self.path, 0o644)
        }
        guard system("systemctl daemon-reload") == 0, ServiceCommand.restart() else {
            throw Failure(.unhealthy, "the gateway does not start: see journalctl -u covey")
        }
        return (lines.isEmpty ? "The drivers need no drop-in.\n" : "\(Self.path):\n\(text)")
            + "The gateway is restarted."
    }

    private mutating func allow(files: [String]) {
        if files.contains(where: { $0.hasPrefix("/home/") }) { lines.insert("ProtectHome=read-only") }
    }

    /// Allows all devices of its driver, as a USB adapter gets another number when it is plugged in again.
    private mutating func allow(device path: String) throws {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFCHR else {
            throw Failure(.unhealthy, "\(path) is not a character device: plug it in, or correct the path")
        }
        let major = status.st_rdev >> 8 & 0xFFF
        // A number also holds before the driver is loaded. Those from 234 on are assigned at each boot.
        let isFixed = major < 234 && major != 1 && major != 10
        lines.insert("DeviceAllow=" + (isFixed ? "char-\(major) rw" : "\(Escaped.systemd(path)) rw"))
        guard status.st_gid != 0, let group = getgrgid(status.st_gid) else { return }
        lines.insert("SupplementaryGroups=" + String(cString: group.pointee.gr_name))
    }
}
