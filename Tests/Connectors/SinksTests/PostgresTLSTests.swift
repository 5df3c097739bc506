import Testing

@testable import Sinks

@Suite struct PostgresTLSTests {
    private func mode(_ url: String, caFile: String? = nil) -> String? {
        PostgresTLS(url: url, caFile: caFile).settings.first { $0.0 == "sslmode" }?.1
    }

    @Test(arguments: ["localhost", "192.168.1.5:5432", "u@10.0.0.2,172.16.0.9", "[fd00::1]", "100.64.0.1", ""])
    func `the local network needs no TLS`(server: String) {
        #expect(mode("postgresql://\(server)/farm") == nil)
    }

    @Test(arguments: ["203.0.113.7", "10.0.0.2,203.0.113.7", "[2001:db8::1]:5432", "172.32.0.1"])
    func `any other server is verified, unless the URL says otherwise`(server: String) {
        #expect(mode("postgresql://\(server)/farm") == "verify-full")
        #expect(mode("postgresql://\(server)/farm?sslmode=prefer") == nil)
    }

    @Test(arguments: ["verify-ca", "verify-full"])
    func `a mode that verifies has the system's authorities`(mode: String) {
        let settings = PostgresTLS(url: "postgresql://10.0.0.2/farm?sslmode=\(mode)", caFile: nil).settings
        #expect(settings.first { $0.0 == "sslrootcert" }?.1 == "/etc/ssl/certs/ca-certificates.crt")
    }

    @Test func `a certificate of the owner is verified anywhere`() {
        #expect(mode("postgresql://10.0.0.2/farm", caFile: "/etc/covey/ca.pem") == "verify-full")
    }
}
