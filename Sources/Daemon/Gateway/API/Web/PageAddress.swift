import Model
import Posix
import Settings
import Synchronization
import TOMLConfiguration

/// Where people reach the web UI, for the links in notifications. It is kept in memory, as those must not wait for a
/// disk.
///
/// A browser keeps its token for one address, so the link has the one that `covey web` has printed last, or else the
/// one that it would print. The bucket of the credentials has it as a JSON object with `host`.
final class PageAddress: Sendable {
    fileprivate struct State {
        var isOpen: Bool = false
        var host: String?
    }

    fileprivate let state: Mutex<State> = Mutex(State())

    /// - Parameter entries: Those of the bucket, the oldest first.
    func update(from entries: [(key: String, text: String)], isOpen: Bool) {
        let host = entries.compactMap { Self.host(in: $0.text) }.last
        state.withLock { $0 = State(isOpen: isOpen, host: host) }
    }

    static func host(in text: String) -> String? { JSONValue(text.utf8)?["host"]?.string }

    static func entry(for host: String) -> String { #"{"host":\#(Escaped.json(host))}"# }
}

extension GatewayContext {
    /// It ends with a slash; `nil` while the web UI is closed, or its address is unknown.
    var pageURL: String? {
        let page = pageAddress.state.withLock { $0 }
        guard page.isOpen else { return nil }
        let configuration = configuration
        let listen = configuration.api.webListen.host
        let bound = ["0.0.0.0", "::"].contains(listen) ? nil : listen
        let host = configuration.site?.address?.host ?? page.host ?? bound ?? FoundInterface.main?.host
        return configuration.site?.publicURL ?? host.map { "https://\($0):\(configuration.api.webListen.port)/" }
    }
}
