import FoundationEssentials
import Glibc
import Model
package import Uploads

/// An e-mail account. libcurl speaks SMTP too.
package struct MailAccount: Hashable, Sendable {
    let url: String
    let from: String
    let to: [String]
    let username: String?
    let passwordFile: String?
    let caFile: String?

    package init(url: String, from: String, to: [String], username: String?, passwordFile: String?, caFile: String?) {
        self.url = url
        self.from = from
        self.to = to
        self.username = username
        self.passwordFile = passwordFile
        self.caFile = caFile
    }

    package func send(subject: String, text: String, by transport: HTTPTransport) async -> SendOutcome {
        var request = HTTPRequest(
            url: url, body: message(subject, text), timeout: .seconds(60), tls: .init(caFile: caFile))
        do throws(HTTPSinkError) {
            try transport.open()
            request.mail = (
                self, try passwordFile.map(HTTPSinkConfiguration.text).map { String($0.prefix { !$0.isNewline }) }
            )
        } catch {
            return .unavailable(reason: error.message, retryAfter: nil)
        }
        do throws(HTTPFailure) {
            let status = try await transport.execute(request).status
            if status < 400 { return .accepted }
            return .unavailable(
                reason: "the mail server answers \(status): check the password, `from` and `to`", retryAfter: nil)
        } catch {
            return .unavailable(reason: error.text, retryAfter: nil)
        }
    }

    /// Subject and text are in Base64, so that names of devices can neither add headers nor end the message.
    private func message(_ subject: String, _ text: String) -> [UInt8] {
        var (now, parts, date) = (time(nil), tm(), [UInt8](repeating: 0, count: 64))
        gmtime_r(&now, &parts)
        let length = strftime(&date, 64, "%a, %d %b %Y %H:%M:%S +0000", &parts)
        let scalars = Array(subject.unicodeScalars)
        let words = stride(from: 0, to: scalars.count, by: 10).map {
            "=?utf-8?B?\(Data(String(String.UnicodeScalarView(scalars[$0...].prefix(10))).utf8).base64EncodedString())?="
        }
        let lines = [
            "From: \(from)", "To: " + to.joined(separator: ",\r\n "),
            "Date: " + String(decoding: date[..<length], as: UTF8.self),
            "Message-ID: <\(UUID().uuidString).\(from)>", "Subject: " + words.joined(separator: "\r\n "),
            "MIME-Version: 1.0",
            "Content-Type: text/plain; charset=utf-8", "Content-Transfer-Encoding: base64", "",
            Data(text.utf8).base64EncodedString(options: .lineLength76Characters), "",
        ]
        return Array(lines.joined(separator: "\r\n").utf8)
    }
}
