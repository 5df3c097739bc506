package import GatewaySite
import Posix
import TOMLConfiguration

/// The files of mosquitto, keepalived and systemd for the site's address on one board.
package struct AddressFiles {
    /// Each file that Covey may replace begins with it.
    static let mark = "# Written by covey init --address, which replaces it.\n"

    private let setup: BrokerSetup
    private let interface: String

    package init(_ setup: BrokerSetup, interface: String) {
        self.setup = setup
        self.interface = interface
    }

    /// - Parameter folder: The folder of the files with ``passwords`` and ``accessList``.
    package func mosquitto(folder: String) -> String {
        Self.mark + BrokerFiles(name: BrokerFiles.site.name, folder: folder).listener(port: setup.address.port) + """
            # For a gateway that restarts. The limit protects the memory while a board is dead.
            queue_qos0_messages true
            max_queued_messages 100000
            max_inflight_messages 4096

            """
    }

    /// In plain text, for `mosquitto_passwd -U`.
    package var passwords: String { BrokerFiles.passwords(setup.passwords) }

    package var accessList: String { Self.mark + BrokerFiles.accessList(denyingSensors: setup.deniedTopics) }

    /// It runs every second, so it starts no other program.
    package var check: String {
        "#!/bin/sh\n" + Self.mark + """
            # Succeeds while the gateway lets this board hold the site's address.
            # With the argument "senior", it succeeds while the board has proved to be a working holder.
            # Settings: \(setup.digest)
            # interface \(interface)
            if [ "$1" = senior ]; then
                [ -e \(Self.shellWord(BrokerSetup.seniorityFile(of: setup.leaseFile))) ]
                exit
            fi
            true 2>/dev/null >\(Self.shellWord(BrokerSetup.markFile(of: setup.leaseFile)))
            read -r lease 2>/dev/null <\(Self.shellWord(setup.leaseFile)) || exit 1
            read -r uptime _ </proc/uptime
            [ "${uptime%.*}" -lt "$lease" ]

            """
    }

    private static func shellWord(_ text: String) -> String { "'" + text.replacing("'", with: #"'\''"#) + "'" }

    /// - Parameter user: The gateway's, who may read the lease.
    package func keepalived(user: String) -> String {
        let host = setup.address.host
        let peers = setup.address.unicastPeers.filter { !FoundInterface.all.map(\.host).contains($0) }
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
                script "\(setup.checkFile)"
                interval 1
                timeout 5
                init_fail
            }

            # A board that hears nothing takes the address too. The weight makes the working holder keep it, and announce it again.
            vrrp_script covey_senior {
                script "\(setup.checkFile) senior"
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

    /// A keepalived that is killed leaves the address on its board.
    var dropIn: String {
        Self.mark + """
            [Unit]
            StartLimitIntervalSec=0

            [Service]
            Restart=always
            RestartSec=1s
            ExecStopPost=-ip address delete \(setup.address.host)/32 dev \(interface)

            """
    }
}
