import Model
import SiteVersions
import Testing

@Suite struct VersionTests {
    private func apply(on machine: inout VersionMachine, id: UInt64) -> [VersionMachine.Directive] {
        machine.step(.stored(machine.nextHeader(id: id, author: "north", time: UnixTime(1))), now: .zero)
    }

    @Test func `a version has its documented form, and any damage is noticed`() throws {
        let header = VersionMachine(stored: []).nextHeader(id: 2, author: "n", time: UnixTime(3))
        let version = SiteVersion(header, text: [0x41], files: ["t": [0x42]])
        let bytes = version.encoded
        #expect(
            Array(bytes.dropLast(8)).hexText == "01" + "010200000000000000" + "016e06" + "00" + "0141" + "0101740142")
        #expect(try SiteVersion(encoded: bytes) == version)
        for place in bytes.indices {
            var damaged = bytes
            damaged[place] ^= 1
            #expect((try? SiteVersion(encoded: damaged)) == nil)
            #expect((try? SiteVersion(encoded: Array(bytes[..<place]))) == nil)
        }
    }

    @Test func `the newest ten are kept, and the one in use`() {
        var machine = VersionMachine(stored: [])
        _ = apply(on: &machine, id: 1)
        _ = machine.step(.applied(machine.versions[0].key, fault: nil), now: .zero)
        for id: UInt64 in 2...13 { _ = apply(on: &machine, id: id) }
        #expect(machine.versions.map(\.key.number) == Array((4...13).reversed()) + [1])
        #expect(machine.setAside.isEmpty && !machine.wants(SiteVersion.Key(number: 3, id: 3)))
    }

    @Test func `a version from the other side of a partition is set aside until the next one`() {
        var (north, south) = (VersionMachine(stored: []), VersionMachine(stored: []))
        _ = apply(on: &north, id: 7)
        _ = apply(on: &south, id: 5)
        _ = north.step(.stored(south.versions[0]), now: .zero)
        #expect(north.versions[0].key.id == 7 && north.setAside == south.versions)
        _ = apply(on: &north, id: 1)
        #expect(north.setAside.isEmpty)
    }
}
