import Glibc

/// Commands that start the gateway with a configuration.
package enum ServiceCommand {
    /// The file that the service reads.
    package static let configuration = "/etc/covey/covey.toml"

    package static func start(_ path: String) -> String {
        path == configuration ? "sudo systemctl enable --now covey" : "covey run --config \(path)"
    }

    /// The command after a change of the file.
    package static func apply(_ path: String) -> String {
        path == configuration ? "sudo systemctl enable covey && sudo systemctl restart covey" : start(path)
    }

    /// `true` if this process may start the service, and `path` is its configuration.
    package static func canStart(_ path: String) -> Bool {
        path == configuration && geteuid() == 0 && access("/run/systemd/system", F_OK) == 0
            && ["/usr/lib", "/etc"].contains { access($0 + "/systemd/system/covey.service", F_OK) == 0 }
    }

    package static var isRunning: Bool { system("systemctl is-active --quiet covey") == 0 }

    /// Blocks until the service has stopped.
    package static func stop() { _ = system("systemctl stop covey") }

    /// Restarts the service, also after the next boot. Returns `false` if it does not start. Blocks until then.
    package static func restart() -> Bool { system("systemctl enable --quiet covey && systemctl restart covey") == 0 }
}
