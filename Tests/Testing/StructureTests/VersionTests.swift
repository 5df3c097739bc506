import Testing

@Suite("The version number")
struct VersionTests {
    private func versions(in path: String, _ pattern: Regex<(Substring, Substring)>) throws -> [Substring] {
        try Checkout.lines(of: path).compactMap { $0.text.firstMatch(of: pattern)?.1 }
    }

    @Test("The program, the changelog, and the manifests for users of the libraries have the same one")
    func agrees() throws {
        let version = try #require(
            try versions(in: "Sources/Daemon/GatewaySetup/Version.swift", #/= "(\d+\.\d+\.\d+)"/#).first)
        #expect(try versions(in: "CHANGELOG.md", #/^## (\S+)/#).first == version)
        for path in ["Examples/Worker/Package.swift", "Sources/State/StateRuntime/StateRuntime.docc/GettingStarted.md"]
        {
            #expect(try versions(in: path, #/from: "([^"]+)"/#) == [version], "\(path)")
        }
    }
}
