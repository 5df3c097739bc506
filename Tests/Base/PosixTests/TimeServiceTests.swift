import Glibc
import Testing

@testable import Posix

@Suite("Questions about the clock that the kernel does not answer", .timeLimit(.minutes(10)))
struct TimeServiceTests {
    @Test(
        "The clock counts as synchronized once systemd says so",
        arguments: [("echo yes", true), ("echo no; sleep 0.1", false), ("false", false)])
    func answers(command: String, isSynchronized: Bool) async throws {
        var template = Array("/tmp/covey-time-XXXXXX".utf8CString)
        try #require(mkdtemp(&template) != nil)
        let folder = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        defer { _ = system("rm -rf '\(folder)'") }
        let service = TimeService(mark: folder + "/mark", command: "\(command); touch \(folder)/asked")
        #expect(!service.isSynchronized || isSynchronized)
        while access(folder + "/asked", F_OK) != 0 { try await Task.sleep(for: .milliseconds(5)) }
        while isSynchronized, !service.isSynchronized { try await Task.sleep(for: .milliseconds(5)) }
        #expect(service.isSynchronized == isSynchronized)
        #expect(system("touch '\(folder)/mark'") == 0)
        #expect(service.isSynchronized)
    }
}
