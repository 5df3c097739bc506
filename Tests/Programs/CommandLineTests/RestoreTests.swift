import Glibc
import TestKit
import Testing

/// `covey restore` without a cluster that could answer. `ReplacementTests` have one.
@Suite(.timeLimit(.minutes(10))) struct RestoreTests {
    @Test func `what prevents a restore is named, and no file is written`() async throws {
        var template = Array("/tmp/covey-restore-XXXXXX".utf8CString)
        try #require(mkdtemp(&template) != nil)
        let folder = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        defer { _ = system("rm -rf '\(folder)'") }
        let (key, path) = (folder + "/key", folder + "/covey.toml")
        let arguments = ["restore", "shed", "--cluster-key", key, "--output", path, "--timeout", "1 s", "--seed"]
        let nobody = "127.0.0.1:\(try MosquittoBroker.freePort())"

        let keyless = try await Child.run(arguments + [nobody])
        #expect(keyless.code == 2 && keyless.errors.contains("copy the key from another gateway"), "\(keyless)")
        #expect(try await Child.run(["key", "generate", key]).code == 0)
        let alone = try await Child.run(arguments + [nobody])
        #expect(alone.code == 1 && alone.errors.contains("no gateway answered within 1 s"), "\(alone)")
        let wrong = try await Child.run(arguments + ["nowhere"])
        #expect(wrong.code == 2 && wrong.errors.contains("must be HOST:PORT"), "\(wrong)")
        #expect(access(path, F_OK) != 0)

        try MosquittoBroker.write("[gateway]\nname = \"mine\"\n", to: path)
        let taken = try await Child.run(arguments + [nobody])
        #expect(taken.code == 2 && taken.errors.contains("--force"), "\(taken)")
    }
}
