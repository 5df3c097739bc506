import APIClient
import ArgumentParser
import Console
import Settings
import TOMLConfiguration

/// `--socket`, for all commands that connect to the daemon.
struct DaemonOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The gateway's socket (default: $COVEY_SOCKET, or /run/covey/covey.sock).", valueName: "path"),
        completion: .file())
    var socket: String?

    var client: DaemonClient { DaemonClient(path: socket ?? Self.defaultSocket) }

    /// The client for the socket of this configuration, unless the user has named another.
    func client(ofConfiguration path: String) -> DaemonClient {
        guard socket ?? environment("COVEY_SOCKET") == nil,
            case .success(let local) = GatewayConfiguration.load(path: path, files: .none)
        else { return client }
        return DaemonClient(path: local.api.socket)
    }

    static var defaultSocket: String { environment("COVEY_SOCKET") ?? "/run/covey/covey.sock" }
}
