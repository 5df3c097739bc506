import FoundationEssentials
import Glibc

/// Certificates of a test authority, created for each test.
package struct Certificates: Sendable {
    package let directory: String

    /// - Parameter directory: The folder with its files.
    package init(directory: String) {
        self.directory = directory
    }

    package var authority: String { "\(directory)/ca.pem" }
    package var otherAuthority: String { "\(directory)/other.pem" }

    package func certificate(_ name: String) -> String { "\(directory)/\(name).pem" }
    package func key(_ name: String) -> String { "\(directory)/\(name).key" }

    package static func make(in directory: String) async throws -> Certificates {
        let made = Certificates(directory: directory)
        try MosquittoBroker.write("subjectAltName=DNS:localhost,IP:127.0.0.1\n", to: "\(directory)/names")
        try await made.makeAuthority("ca")
        try await made.makeAuthority("other")
        try await made.sign("server", names: true)
        try await made.sign("client", names: false)
        try await made.signExpired("expired")
        return made
    }

    /// Revokes a certificate: appends the authority's revocation list to its file.
    package func revoke(_ name: String) async throws {
        try await runAuthority(["-revoke", certificate(name)], ["-gencrl", "-out", "\(directory)/revoked"])
        let texts = try [self.authority, "\(directory)/revoked"].map { try String(contentsOfFile: $0, encoding: .utf8) }
        try MosquittoBroker.write(texts.joined(), to: self.authority)
        _ = unlink("\(directory)/revoked")
    }

    package func remove() {
        for name in ["ca", "other", "server", "client", "expired"] {
            for ending in ["pem", "key", "csr", "srl"] { _ = unlink("\(directory)/\(name).\(ending)") }
        }
        _ = unlink("\(directory)/names")
    }

    private func makeAuthority(_ name: String) async throws {
        try await Self.openssl(
            [
                "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "100",
                "-subj", "/CN=\(name)", "-keyout", key(name), "-out", certificate(name),
            ])
    }

    /// Creates a key, and returns the file with the request for its certificate.
    private func makeRequest(_ name: String) async throws -> String {
        let request = "\(directory)/\(name).csr"
        try await Self.openssl(
            [
                "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=\(name)",
                "-keyout", key(name), "-out", request,
            ])
        return request
    }

    private func sign(_ name: String, names: Bool) async throws {
        let request = try await makeRequest(name)
        try await Self.openssl(
            [
                "x509", "-req", "-in", request, "-CA", authority, "-CAkey", key("ca"), "-CAcreateserial", "-days", "10",
                "-out", certificate(name),
            ] + (names ? ["-extfile", "\(directory)/names"] : []))
    }

    /// Only `openssl ca` accepts past dates both in OpenSSL 3.0 and in 3.5.
    private func signExpired(_ name: String) async throws {
        let request = try await makeRequest(name)
        try await runAuthority([
            "-batch", "-notext", "-in", request, "-out", certificate(name), "-extfile",
            "\(directory)/names", "-startdate", "20200101000000Z", "-enddate", "20200201000000Z",
        ])
    }

    /// Runs `openssl ca` with each list of arguments. The runs share a new database, which is removed afterwards.
    private func runAuthority(_ runs: [String]...) async throws {
        let folder = "\(directory)/database"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let configuration = """
            [ca]
            default_ca = own
            [own]
            database = \(folder)/index
            new_certs_dir = \(folder)
            default_md = sha256
            default_crl_days = 1
            rand_serial = yes
            policy = any
            [any]
            commonName = supplied

            """
        try MosquittoBroker.write(configuration, to: "\(folder)/ca.cnf")
        try MosquittoBroker.write("", to: "\(folder)/index")
        let command = ["ca", "-config", "\(folder)/ca.cnf", "-cert", authority, "-keyfile", key("ca")]
        for arguments in runs { try await Self.openssl(command + arguments) }
    }

    private static func openssl(_ arguments: [String]) async throws {
        let process = try ChildProcess("/usr/bin/openssl", arguments)
        guard await process.waitForExit() == .exited(0) else {
            let said = process.log.joined(separator: "; ")
            throw ChildFailure(description: "openssl \(arguments.joined(separator: " ")): \(said)")
        }
    }
}
