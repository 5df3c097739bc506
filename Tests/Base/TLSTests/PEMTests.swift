import FoundationEssentials
import TLS
import Testing

/// Certificates as users save them.
@Suite("A PEM text")
struct PEMTests {
    private func pem(_ certificate: Certificate) -> String {
        let options: Data.Base64EncodingOptions = [.lineLength64Characters, .endLineWithLineFeed]
        let lines = Data(certificate.bytes).base64EncodedString(options: options)
        return "-----BEGIN CERTIFICATE-----\n\(lines)\n-----END CERTIFICATE-----\n"
    }

    /// OpenSSL must not keep a pointer to the text, which may move or be released. If it does, the failure depends on
    /// the length.
    @Test("is read completely, whatever its length and the text between certificates")
    func everyLength() throws {
        let certificates = try ["shed", "barn", "mill"].map { try TestAuthority($0).certificate }
        for length in 0..<400 {
            let remark = String(repeating: "#", count: length * 7) + "\n"
            #expect(try Certificate.all(pem: remark + certificates.map(pem).joined(separator: remark)) == certificates)
        }
    }

    @Test("is refused if it has no certificate or an incomplete one")
    func faults() throws {
        let text = pem(try TestAuthority("shed").certificate)
        for fault in ["", "shed", String(text.dropLast(40)), text + String(text.prefix(200))] {
            #expect(throws: TLSError.self, "\(fault)") { try Certificate.all(pem: fault) }
        }
    }
}
