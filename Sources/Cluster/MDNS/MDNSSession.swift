import CAvahi
import Model

/// A session with Avahi's daemon. It announces this gateway for as long as it exists, and watches the announcements of
/// others.
///
/// All functions except ``wake()`` must be called from one thread, and may block it.
package final class MDNSSession: @unchecked Sendable {
    private let session: OpaquePointer

    /// Throws if there is no library, no D-Bus or no daemon.
    package init(_ announcement: Announcement) throws(MDNSError) {
        var reason = Reason()
        let session = reason.write {
            covey_avahi_start(
                announcement.name, announcement.port, announcement.version, announcement.key, announcement.withIPv6, $0)
        }
        guard let session else { throw MDNSError(description: reason.text) }
        self.session = session
    }

    deinit { covey_avahi_stop(session) }

    /// Waits for events, at most for `limit`, and processes them. Throws if the session has failed, for example because
    /// the daemon ended.
    package func work(atMost limit: Duration) throws(MDNSError) {
        let milliseconds = Int32(clamping: limit / .milliseconds(1), atMost: 3_600_000)
        var reason = Reason()
        guard reason.write({ covey_avahi_work(session, milliseconds, $0) }) else {
            throw MDNSError(description: reason.text)
        }
    }

    /// Makes ``work(atMost:)`` return. May be called from any thread.
    package func wake() { covey_avahi_wake(session) }

    package var discoveryState: DiscoveryState {
        var sighting = DiscoveryState()
        sighting.isAnnounced = covey_avahi_is_announced(session)
        sighting.passedOver = covey_avahi_passed_over(session)
        var found = [covey_avahi_gateway](
            repeating: covey_avahi_gateway(), count: COVEY_AVAHI_MOST_FOUND)
        let count = covey_avahi_found(session, &found)
        for gateway in found.prefix(count) {
            guard let peer = DiscoveredPeer(gateway), !sighting.peers.contains(peer) else { continue }
            sighting.peers.append(peer)
        }
        return sighting
    }
}

extension DiscoveredPeer {
    fileprivate init?(_ gateway: covey_avahi_gateway) {
        let host = text(gateway.address)
        guard let address = PeerAddress(host.contains(":") ? "[\(host)]:\(gateway.port)" : "\(host):\(gateway.port)")
        else { return nil }
        self.init(address: address, key: text(gateway.key))
    }
}

/// A buffer for the error text of a C function.
private struct Reason {
    private var bytes = [CChar](repeating: 0, count: COVEY_AVAHI_ERROR_BYTES)

    mutating func write<Result>(_ call: (UnsafeMutablePointer<CChar>?) -> Result) -> Result {
        bytes.withUnsafeMutableBufferPointer { call($0.baseAddress) }
    }

    var text: String { String(decoding: bytes.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self) }
}

/// The characters of a C array, up to the 0 that ends them.
private func text<Characters>(_ characters: Characters) -> String {
    withUnsafeBytes(of: characters) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
}

extension Int32 {
    fileprivate init(clamping value: Double, atMost most: Int32) {
        self = Int32(Swift.min(Swift.max(value, 0), Double(most)))
    }
}
