package import Gateway
import Model
import Posix
import TOMLConfiguration

/// The files of mosquitto, keepalived and systemd for the site's address on one board.
package struct AddressFiles {
    /// Each file that Covey may replace begins with it.
    static let mark = "# Written by covey init --address, which replaces it.\n"

    static let dropInFile = "/etc/systemd/system/keepalived.service.d/covey.conf"

    private let setup: BrokerSetup
    private let address: BrokerSetup.Address
    private let interface: String
    /// The program that keepalived runs to read the lease.
    package let checkFile: String

    /// `nil` for a set-up without an address.
    ///
    /// - Parameter folder: That of `covey.toml`.
    package init?(_ setup: BrokerSetup, interface: String, folder: String) {
        guard let address = setup.address else { return nil }
        self.setup = setup
        self.address = address
        self.interface = interface
        checkFile = InstalledAddress.checkFile(in: folder)
    }

    /// `true` if keepalived is set up for this address. Either file is enough, as the other may be damaged.
    static func areInstalled(for host: String, on system: BoardSystem) -> Bool {
        [InstalledAddress.keepalivedFile, dropInFile].contains { system.read($0)?.contains(" \(host)/32") == true }
    }

    func files(on system: BoardSystem) throws -> [ServiceFile] {
        func lacksMark(_ path: String) -> Bool { system.read(path)?.hasPrefix(Self.mark) == false }
        let broker = BrokerFiles.site
        return try broker.files(
            setup, settings: settings(folder: broker.folder), areSettingsDamaged: lacksMark(broker.settingsFile),
            on: system) + [
                ServiceFile(
                    path: InstalledAddress.keepalivedFile, text: keepalived(user: "covey"), effect: .restartKeepalived),
                ServiceFile(
                    path: Self.dropInFile, text: dropIn, effect: .restartKeepalived,
                    isDamaged: lacksMark(Self.dropInFile)),
                ServiceFile(path: checkFile, text: check, access: .gatewayProgram, effect: .none),
            ]
    }

    /// The settings on a board with 512 MiB and no settings of a person.
    ///
    /// - Parameter folder: The folder of the files with ``passwords`` and ``accessList``.
    package func mosquitto(folder: String) -> String {
        QueueLimit.usual.applied(to: settings(folder: folder), others: MosquittoSettings(""))
    }

    private func settings(folder: String) -> String {
        Self.mark
            + BrokerFiles(name: BrokerFiles.site.name, mark: Self.mark, folder: folder).listener(port: address.port)
            + BrokerFiles.watchLines.map { $0 + "\n" }.joined() + """
                # For a gateway that restarts.
                queue_qos0_messages true
                max_inflight_messages 4096

                """
    }

    /// In plain text, for `mosquitto_passwd -U`.
    package var passwords: String { BrokerFiles.passwords(setup) }

    package var accessList: String {
        BrokerFiles.site.accessList(setup, SensorAccess(setup, ownPart: ""), present: nil)
    }

    /// It runs every second, so it starts no other program.
    package var check: String {
        "#!/bin/sh\n" + Self.mark + """
            # Succeeds while the gateway lets this board hold the site's address.
            # With the argument "senior", it succeeds while the board has proved to be a working holder.
            # Settings: \(setup.digest)
            # interface \(interface)
            if [ "$1" = senior ]; then
                [ -e \(Escaped.shell(BrokerSetup.seniorityFile(of: address.leaseFile))) ]
                exit
            fi
            true 2>/dev/null >\(Escaped.shell(BrokerSetup.markFile(of: address.leaseFile)))
            read -r lease 2>/dev/null <\(Escaped.shell(address.leaseFile)) || exit 1
            read -r uptime _ </proc/uptime
            [ "${uptime%.*}" -lt "$lease" ]

            """
    }

    /// - Parameter user: The gateway's, who may read the lease.
    package func keepalived(user: String) -> String {
        let host = address.host
        let peers = address.unicastPeers.filter { !FoundInterface.all.map(\.host).contains($0) }
        let unicast = peers.isEmpty ? "" : "    unicast_peer {\n" + peers.map { "        \($0)\n" }.joined() + "    }\n"
        // Two sites in one network need different ids, and their addresses differ in the last number.
        let id = max(1, Int(host.split(separator: ".").last ?? "") ?? 1)
        return Self.mark + """
            global_defs {
                script_user \(user)
                enable_script_security
                # A USB adapter may appear after the start.
                dynamic_interfaces
            }

            # It has no weight: with nopreempt, only a fault makes a board give up the address.
            vrrp_script covey_lease {
                script "\(checkFile)"
                interval 1
                timeout 5
                init_fail
            }

            # A board that hears nothing takes the address too. The weight makes the working holder keep it, and announce it again.
            vrrp_script covey_senior {
                script "\(checkFile) senior"
                interval 2
                timeout 5
                weight 50
                init_fail
            }

            vrrp_instance covey {
                version 3
                interface \(interface)
                virtual_router_id \(id)
                advert_int 0.5
                # Each move costs messages, so a board that returns leaves the address where it is.
                state BACKUP
                nopreempt
                # After a partition, sensors may still send to the board that has given it up.
                garp_master_delay 1
                garp_master_refresh 5
            \(unicast)    virtual_ipaddress {
                    \(host)/32
                }
                track_script {
                    covey_lease
                    covey_senior
                }
            }

            """
    }

    /// A keepalived that is killed leaves the address on its board. At a shutdown, the broker must close its
    /// connections while it has the address, or its clients would not notice.
    private var dropIn: String {
        Self.mark + """
            [Unit]
            StartLimitIntervalSec=0
            Before=mosquitto.service

            [Service]
            Restart=always
            RestartSec=1s
            ExecStopPost=-ip address delete \(address.host)/32 dev \(interface)

            """
    }
}
