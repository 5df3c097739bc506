import Glibc
import TestKit
import Testing

/// The other tests of this target rely on this.
@Suite("Lab networks", .serialized)
struct LabNetworkTests {
    private static let port = 8472

    /// Returns the size of the next datagram. Lab sockets time out after 100 ms, but a busy machine may need longer.
    private static func receive(_ socket: Descriptor, _ buffer: inout [UInt8]) -> Int {
        for _ in 0..<100 {
            let size = recv(socket.number, &buffer, buffer.count, 0)
            if size >= 0 { return size }
        }
        return -1
    }

    /// Returns how many of `count` datagrams arrive.
    ///
    /// - Parameter isLossy: `true` if losses are expected, so that the wait for a datagram ends after 100 ms.
    private func arrived(
        _ count: Int, from: LabNetwork.Place, to: LabNetwork.Place, in lab: LabNetwork, port: Int = Self.port,
        isLossy: Bool = false
    ) async throws -> Int {
        let listener = try await lab.datagramSocket(at: to, port: port)
        let sender = try await lab.datagramSocket(at: from, port: 0)
        let target = lab.address(to)
        return await onThread {
            var buffer = [UInt8](repeating: 0, count: 100)
            var arrived = 0
            for _ in 0..<count {
                RawSocket.sendDatagram([1, 2, 3], from: sender, to: port, of: target)
                // Read at once, as the listener's buffer is small.
                while recv(listener.number, &buffer, buffer.count, Int32(MSG_DONTWAIT)) == 3 { arrived += 1 }
            }
            while !isLossy, arrived < count, Self.receive(listener, &buffer) == 3 { arrived += 1 }
            while recv(listener.number, &buffer, buffer.count, 0) == 3 { arrived += 1 }
            return arrived
        }
    }

    @Test("Places reach each other and the outside, and a cut blocks only one direction")
    func cuts() async throws {
        let lab = try await LabNetwork(3)
        for from in lab.places + [.outside] {
            for to in lab.places + [.outside] where from != to {
                #expect(try await arrived(5, from: from, to: to, in: lab) == 5, "\(from) to \(to)")
            }
        }
        try await lab.cut(from: 0, to: 1)
        // Addresses are resolved again, which a cut must not prevent.
        for place in lab.places {
            let flush = try lab.start("/usr/sbin/ip", ["neigh", "flush", "all"], in: place)
            #expect(await flush.waitForExit() == .exited(0))
        }
        #expect(try await arrived(5, from: 0, to: 1, in: lab, isLossy: true) == 0)
        #expect(try await arrived(5, from: 1, to: 0, in: lab) == 5)
        #expect(try await arrived(5, from: 0, to: 2, in: lab) == 5)
        try await lab.isolate([0, 1])
        #expect(try await arrived(5, from: 2, to: 1, in: lab, isLossy: true) == 0)
        #expect(try await arrived(5, from: 1, to: 2, in: lab, isLossy: true) == 0)
        #expect(try await arrived(5, from: 2, to: .outside, in: lab) == 5)
        try await lab.mend(2)
        #expect(try await arrived(5, from: 0, to: 2, in: lab) == 5)
        #expect(try await arrived(5, from: 0, to: 1, in: lab, isLossy: true) == 0)
        try await lab.heal()
        #expect(try await arrived(5, from: 0, to: 1, in: lab) == 5)
        await lab.remove()
    }

    @Test("A loss drops the given share of packets, and only on the given port")
    func loss() async throws {
        let lab = try await LabNetwork(2)
        try await lab.loss(30, port: Self.port)
        // The standard deviation of 1,000 tries at 0.7 is 14.5. Ten times that is not chance.
        #expect(abs(try await arrived(1000, from: 0, to: 1, in: lab, isLossy: true) - 700) < 145)
        #expect(try await arrived(100, from: 0, to: 1, in: lab, port: Self.port + 1) == 100)
        try await lab.heal()
        #expect(try await arrived(100, from: 0, to: 1, in: lab) == 100)
        await lab.remove()
    }

    @Test("A rate limits the throughput of a cable, and its traffic is counted")
    func rate() async throws {
        let lab = try await LabNetwork(2)
        try await lab.rate(1_000_000, at: 0)
        let before = try await lab.traffic()
        let listener = try await lab.datagramSocket(at: 1, port: Self.port)
        let sender = try await lab.datagramSocket(at: 0, port: 0)
        let target = lab.address(1)
        let (arrived, took) = await onThread {
            let start = ContinuousClock.now
            var buffer = [UInt8](repeating: 0, count: 2000)
            // One datagram at a time, so that the queue drops none.
            var arrived = 0
            for _ in 0..<100 {
                RawSocket.sendDatagram(Array(repeating: 7, count: 1200), from: sender, to: Self.port, of: target)
                if Self.receive(listener, &buffer) == 1200 { arrived += 1 }
            }
            return (arrived, ContinuousClock.now - start)
        }
        #expect(arrived == 100)
        // 124,200 bytes, of which 16 KiB can pass in a burst.
        #expect(took > .milliseconds(750))
        let after = try await lab.traffic()
        #expect(after[0].sentBytes - before[0].sentBytes >= 100 * 1242)
        #expect(after[1].receivedPackets - before[1].receivedPackets >= 100)
        #expect(after[1].sentBytes - before[1].sentBytes < 1000)
        await lab.remove()
    }

    @Test("A delay reorders packets and loses none, and later cuts work on the same cable")
    func delay() async throws {
        let lab = try await LabNetwork(2)
        try await lab.delay(.milliseconds(60), jitter: .milliseconds(40), at: 0)
        let listener = try await lab.datagramSocket(at: 1, port: Self.port)
        let sender = try await lab.datagramSocket(at: 0, port: 0)
        let target = lab.address(1)
        let (order, took) = await onThread {
            var (byte, took) = ([UInt8](repeating: 0, count: 1), Duration.zero)
            // The first datagram needs an ARP exchange, which takes two delays more.
            RawSocket.sendDatagram([99], from: sender, to: Self.port, of: target)
            _ = Self.receive(listener, &byte)
            let start = ContinuousClock.now
            for number in 0..<50 as Range<UInt8> {
                RawSocket.sendDatagram([number], from: sender, to: Self.port, of: target)
            }
            var order: [UInt8] = []
            while order.count < 50, Self.receive(listener, &byte) == 1 {
                if order.isEmpty { took = ContinuousClock.now - start }
                order.append(byte[0])
            }
            return (order, took)
        }
        #expect(took >= .milliseconds(60))
        #expect(order.sorted() == Array(0..<50))
        #expect(order != Array(0..<50))
        try await lab.heal()
        #expect(try await arrived(5, from: 1, to: 0, in: lab) == 5)
        try await lab.cut(0, 1)
        #expect(try await arrived(5, from: 1, to: 0, in: lab, isLossy: true) == 0)
        await lab.remove()
    }

    @Test("A program runs in its place, and signals reach it")
    func programs() async throws {
        let lab = try await LabNetwork(1)
        let shown = try lab.start("/usr/sbin/ip", ["-brief", "address"], in: 0, environment: ["LC_ALL": "C"])
        #expect(await shown.waitForExit() == .exited(0))
        #expect(
            shown.log.contains { $0.hasPrefix("eth0") && $0.contains(lab.address(0)) && $0.contains(lab.address6(0)) })
        let sleeper = try lab.start("/usr/bin/sleep", ["1000"], in: 0)
        #expect(await sleeper.terminate() == .killed(signal: SIGTERM))
        await lab.remove()
    }

    @Test("32 places are created within seconds and removed completely, and so are leftovers of a crash")
    func manyPlaces() async throws {
        func traces() throws -> [String] {
            let words = ["/run/netns", "/sys/class/net"]
            return words.flatMap { folder -> [String] in
                guard let open = opendir(folder) else { return [] }
                defer { closedir(open) }
                var names: [String] = []
                while let entry = readdir(open) {
                    names.append(
                        withUnsafePointer(to: &entry.pointee.d_name) {
                            $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
                        })
                }
                return names.filter { $0.hasPrefix("covey-lab-\(getpid())-") || $0.hasPrefix("covey-lab-4194305-") }
            }
        }
        // No process can have this id.
        #expect(system("ip netns add covey-lab-4194305-0-hub") == 0)
        #expect(try traces().count == 1)
        let start = ContinuousClock.now
        let lab = try await LabNetwork(32)
        #expect(ContinuousClock.now - start < .seconds(20))
        #expect(try traces().count == 33)
        #expect(try await arrived(5, from: 31, to: 0, in: lab) == 5)
        await lab.remove()
        #expect(try traces().isEmpty)
        print("32 places after \(ContinuousClock.now - start)")
    }
}
