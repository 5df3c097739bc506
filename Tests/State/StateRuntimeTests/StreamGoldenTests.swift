import Model
import Testing

@testable import StateNetwork

/// Messages of the TLS transport. `PeerCallGoldenTests` has the frames that carry them.
///
/// Other versions of Covey read and write these formats. If one grows, add a case and keep the old ones.
struct StreamGoldenTests {
    @Test func `the header of each kind of message`() {
        let kinds: [PeerStreams.Kind] = [.message, .ping, .pong]
        let headers = kinds.map { PeerStreams.header($0, receiver: "r", model: "m").hexText }
        #expect(headers == ["0172016d00", "0172016d01", "0172016d02"])
    }
}
