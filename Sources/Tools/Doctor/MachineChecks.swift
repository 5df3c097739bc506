import Commissioning
import ConnectorKit
import Drivers
import GPIOLines
import Glibc
import Model
import Posix
import TOMLConfiguration

/// The checks of the machine itself: clock, data directory, rights of the gateway's user.
struct MachineChecks: Sendable {
    let configuration: GatewayConfiguration
    /// The user that runs the gateway.
    let account: Account

    init(configuration: GatewayConfiguration, account: Account) {
        self.configuration = configuration
        self.account = account
    }

    var all: [Check] {
        [
            Check("clock") { [clock.finding] },
            Check("storage") { [storage.finding(for: account, configuration.storage)] },
            Check("permissions") { permissions },
        ]
    }

    private var clock: ClockFacts {
        let rule = configuration.gateway.clock

        return ClockFacts(
            rule: rule, isSynchronized: SystemClock(trust: .ntp).refreshTrust(),
            isTrusted: SystemClock(trust: rule).refreshTrust())
    }

    private var storage: StorageFacts {
        let path = configuration.gateway.dataDirectory
        var facts = StorageFacts(path: path, ownership: Account.Ownership(of: path))
        var status = stat()
        facts.isReadOnly = access(path, W_OK) != 0 && errno == EROFS
        facts.isVolatile = VolatileStorage.holds(path)
        facts.freeBytes = VolatileStorage.freeBytes(path)
        if stat(path + "/ring", &status) == 0 { facts.ringBytes = Int(status.st_blocks) * 512 }
        // The kernel names SD cards and eMMC `mmcblk`.
        facts.isCard = File.resolved(CardMeter.device(of: path)).contains("/mmcblk")
        return facts
    }

    /// `ProtectHome` and `PrivateTmp` of `covey.service`.
    private static let hiddenFolders = ["/home", "/root", "/run/user", "/tmp", "/var/tmp"]

    private var isService: Bool { account.name == "covey" && configuration.folder == "/etc/covey" }

    /// The configured files that the gateway's user cannot read.
    var unreadableFiles: [Finding] {
        var findings: [Finding] = []
        for path in configuration.files {
            guard let ownership = Account.Ownership(of: path) else { continue }
            let real = File.resolved(path)
            if isService, let hidden = Self.hiddenFolders.first(where: { real.hasPrefix($0 + "/") }) {
                findings.append(
                    Finding(
                        "permissions", .problem, "the service cannot read \(path), as its sandbox hides \(hidden)",
                        remedy:
                            "sudo install -m 640 -g \(account.name) \(path) /etc/covey/, and name the copy in the configuration"
                    ))
            } else if !account.has(.read, on: ownership) {
                findings.append(
                    Finding(
                        "permissions", .problem, "user \(account.name) cannot read \(path)",
                        remedy: "sudo chown root:\(account.name) \(path) && sudo chmod 640 \(path)"))
            }
        }
        return findings
    }

    /// Files and GPIO chips that the gateway's user cannot use.
    private var permissions: [Finding] {
        var findings = unreadableFiles
        for path in configuration.chipPaths {
            guard let ownership = Account.Ownership(of: path), !account.has([.read, .write], on: ownership) else {
                continue
            }
            let group = getgrgid(ownership.group).map { String(cString: $0.pointee.gr_name) } ?? "gpio"
            let remedy =
                ownership.mode & 0o060 == 0o060 && ownership.group != 0
                ? "sudo usermod -aG \(group) \(account.name), and restart the gateway"
                : "install the udev rule 60-covey-gpio.rules"
            findings.append(
                Finding("permissions", .problem, "user \(account.name) cannot use \(path)", remedy: remedy))
        }
        return findings.isEmpty
            ? [Finding("permissions", .ok, "user \(account.name) can use all configured files and chips")] : findings
    }
}

extension GatewayConfiguration {

    /// Devices of the configured chips; those that are named by their label are left to the check of the lines.
    fileprivate var chipPaths: [String] {
        let chips = devices.compactMap { device -> String? in
            guard let source = device.gpio?.line else { return nil }
            return source.chip.hasPrefix("/") ? source.chip : "/dev/" + source.chip
        }
        return Set(chips).sorted()
    }
}

extension Account {
    /// The user that runs the gateway: the owner of its socket. If there is none, `covey` for the configuration of the
    /// service, else the caller.
    static func ofGateway(socket: String, configuration path: String) -> Account {
        let service = path == ServiceCommand.configuration ? getpwnam("covey")?.pointee.pw_uid : nil
        let number = Ownership(of: socket)?.user ?? service ?? geteuid()
        guard let entry = getpwuid(number) else { return Account(name: "\(number)", user: number, groups: []) }
        let user = entry.pointee
        return Account(
            name: String(cString: user.pw_name), user: user.pw_uid, groups: Set(user.groups))
    }
}
