import Model
import TestKit
import Testing

@testable import ClusterLink

@Suite("Changes of the key", .serialized)
struct RotationTests {
    private static let both = KeyRing([Known.otherKey, Known.key])!

    @Test("A peer that returns with the old key is reached with it, on datagrams and streams")
    func oldKey() async throws {
        try await withPair(keys: Self.both, Known.ring) { one, late in
            // Nothing was received from the peer yet, so the datagram is sent once under each key.
            one.link.send(datagram: [1], to: late.address)
            try await late.inbox.wait("the datagram that it can open") { $0.datagrams.count == 1 }
            try await until("the count of the other") { late.refused("a key that is not known here") == 1 }
            late.link.send(datagram: [2], to: one.address)
            try await one.inbox.wait("a datagram") { $0.datagrams.count == 1 }
            one.link.send(datagram: [3], to: late.address)
            one.link.send(frame: [4], to: late.address)
            late.link.send(frame: [5], to: one.address)
            try await late.inbox.wait("both") { $0.datagrams.count == 2 && $0.frames.count == 1 }
            try await one.inbox.wait("a frame") { $0.frames.count == 1 }
            // From time to time the link tries the primary key.
            #expect((1...3).contains(late.refused("a key that is not known here")))
            #expect(late.refused("has not the key") == 0 && one.refused("has not the key") == 0)
            #expect(one.link.failure(to: late.address) == nil)
        }
    }

    @Test("A stream reaches a peer without the primary key, even if nothing was received from it")
    func streamsTryEachKey() async throws {
        try await withPair(keys: Self.both, Known.ring) { one, late in
            one.link.send(frame: [1], to: late.address)
            try await one.inbox.wait("the report that it was not delivered") { !$0.unreachable.isEmpty }
            try await until("the reason") {
                one.link.failure(to: late.address)?.contains("has a different key") ?? false
            }
            one.link.send(frame: [2], to: late.address)
            try await late.inbox.wait("the second") { $0.frames.map(\.bytes) == [[2]] }
        }
    }

    @Test("A peer that has the primary key is reached with it, whatever key it has used")
    func peersWithPrimaryKey() async throws {
        try await withPair(keys: Self.both, KeyRing([Known.key, Known.otherKey])!) { one, two in
            two.link.send(datagram: [1], to: one.address)
            try await one.inbox.wait("a datagram") { !$0.datagrams.isEmpty }
            one.link.setPeersWithPrimaryKey(to: [two.address])
            // The peer has only the primary key from this point on.
            try two.link.install(Known.otherRing)
            one.link.send(datagram: [2], to: two.address)
            try await two.inbox.wait("a datagram") { $0.datagrams.map(\.bytes) == [[2]] }
            #expect(two.link.counts.refused.isEmpty)
        }
    }

    @Test("Two peers with the primary key begin to use it, although they have used the other one")
    func primaryKeyIsAdopted() async throws {
        try await withPair { one, two in
            one.link.send(datagram: [1], to: two.address)
            two.link.send(datagram: [1], to: one.address)
            for link in [one, two] { try await link.inbox.wait("a datagram") { !$0.datagrams.isEmpty } }
            for link in [one, two] { try link.link.install(Self.both) }
            one.link.send(datagram: [2], to: two.address)
            try await two.inbox.wait("the datagram under each key") { $0.datagrams.count == 3 }
            two.link.send(datagram: [3], to: one.address)
            try await one.inbox.wait("the datagram under the primary key") { $0.datagrams.count == 2 }
            for link in [one, two] { try link.link.install(Known.otherRing) }
            one.link.send(datagram: [4], to: two.address)
            try await two.inbox.wait("the last") { $0.datagrams.last?.bytes == [4] }
            #expect(one.link.counts.refused.isEmpty && two.link.counts.refused.isEmpty)
            #expect(one.inbox.now.datagrams.count == 2)
        }
    }

    @Test("No frame is lost when the primary key changes between two frames")
    func framesAcrossTheChange() async throws {
        try await withPair { one, two in
            for link in [one, two] { try link.link.install(KeyRing([Known.key, Known.otherKey])!) }
            for number in 0..<60 {
                one.link.send(frame: [UInt8(number)] + Array(repeating: 0, count: 30_000), to: two.address)
                if number == 20 { try one.link.install(Self.both) }
                if number == 40 { try two.link.install(Self.both) }
            }
            try await two.inbox.wait("all frames") { $0.frames.count == 60 }
            #expect(Set(two.inbox.now.frames.map { $0.bytes[0] }).count == 60)
            #expect(one.inbox.now.unreachable.isEmpty)
            for link in [one, two] { try link.link.install(Known.otherRing) }
            one.link.send(frame: [99], to: two.address)
            try await two.inbox.wait("a frame under the new key alone") { $0.frames.count == 61 }
            #expect(two.link.counts.refused.isEmpty)
        }
    }

    @Test("When a key is removed, its streams end, and no new ones can be opened with it")
    func removedKey() async throws {
        try await withPair(keys: Self.both, Known.ring) { one, stranger in
            stranger.link.send(frame: [1], to: one.address)
            try await one.inbox.wait("a frame") { $0.frames.count == 1 }
            try one.link.install(Known.otherRing)
            try await stranger.inbox.wait("the end of the stream") { $0.unreachable == [one.address] }
            stranger.link.send(frame: [2], to: one.address)
            stranger.link.send(datagram: [3], to: one.address)
            try await until("the count of a stream") { one.refused("has not the key") >= 1 }
            try await until("the count of a datagram") { one.refused("a key that is not known here") == 1 }
            #expect(one.inbox.now.frames.count == 1 && one.inbox.now.datagrams.isEmpty)
        }
    }

    @Test("A failed stream has a reason: no listener, or another key")
    func failures() async throws {
        try await withPair(keys: Known.ring, Known.otherRing) { one, stranger in
            let nobody = PeerAddress("127.0.0.1:\(try MosquittoBroker.freePort())")!
            one.link.send(frame: [1], to: nobody)
            one.link.send(frame: [1], to: stranger.address)
            try await one.inbox.wait("the reports of both") { $0.unreachable.count == 2 }
            #expect(one.link.failure(to: nobody) == "nobody listens there")
            // The end of a stream may be reported before its reason.
            try await until("the reason") {
                one.link.failure(to: stranger.address)?.contains("has a different key") ?? false
            }
            #expect(one.link.failure(to: one.address) == nil)
        }
    }
}
