import FoundationEssentials
import Glibc
import Model
package import Uploads

/// An e-mail account. libcurl speaks SMTP too.
package struct MailAccount: Hashable, Sendable {
    package let url: String
    let from: String
    package let to: [String]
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

    /// The end of one attempt.
    package struct Attempt: Sendable {
        /// `refused` only if the server refuses a recipient for good (5xx).
        package let outcome: SendOutcome
        /// `true` if it concerns one recipient. Nobody has got the mail then, as libcurl ends at the first refusal.
        package var isOfRecipient = false
    }

    /// - Parameters:
    ///   - id: Letters, digits and hyphens. Repetitions with the same one are one mail to most readers.
    ///   - recipients: Some of ``to``. The header names all.
    package func send(subject: String, text: String, id: String?, to recipients: [String], by transport: HTTPTransport)
        async -> Attempt
    {
        let envelope = MailAccount(
            url: url, from: from, to: recipients, username: username, passwordFile: passwordFile, caFile: caFile)
        return await envelope.attempt(message(subject, text, id: id ?? UUID().uuidString), by: transport)
    }

    /// Connects and logs in.
    package func probe(timeout: Duration, by transport: HTTPTransport) async -> SendOutcome {
        await attempt(nil, timeout: .total(timeout), by: transport).outcome
    }

    private func attempt(
        _ body: [UInt8]?, timeout: RequestTimeout = .withoutProgress(.seconds(60)), by transport: HTTPTransport
    ) async -> Attempt {
        var request = HTTPRequest(url: url, body: body ?? [], timeout: timeout, tls: .init(caFile: caFile))
        do throws(HTTPSinkError) {
            try transport.open()
            request.mail = (
                self, try passwordFile.map(HTTPSinkConfiguration.text).map { String($0.prefix { !$0.isNewline }) }
            )
        } catch {
            return Attempt(outcome: .unavailable(reason: error.message, retryAfter: nil))
        }
        do throws(HTTPFailure) {
            let answer = try await transport.execute(request, for: body == nil ? .connection : .answer)
            if answer.status < 400 { return Attempt(outcome: .accepted) }
            let reason =
                answer.isRecipientRefused
                ? "the mail server refuses \(to.joined(separator: ", ")) with \(answer.status)"
                : "the mail server answers \(answer.status): check the password and `from`"
            let isFinal = answer.isRecipientRefused && answer.status >= 500
            return Attempt(
                outcome: isFinal ? .refused(reason: reason) : .unavailable(reason: reason, retryAfter: nil),
                isOfRecipient: answer.isRecipientRefused)
        } catch {
            return Attempt(outcome: .unavailable(reason: error.text, retryAfter: nil))
        }
    }

    /// Subject and text are in Base64, so that names of devices can neither add headers nor end the message.
    private func message(_ subject: String, _ text: String, id: String) -> [UInt8] {
        var now = time(nil)
        var parts = tm()
        var date = [UInt8](repeating: 0, count: 64)
        gmtime_r(&now, &parts)
        let length = strftime(&date, 64, "%a, %d %b %Y %H:%M:%S +0000", &parts)
        let scalars = Array(subject.unicodeScalars)
        let words = stride(from: 0, to: scalars.count, by: 10).map {
            "=?utf-8?B?\(Data(String(String.UnicodeScalarView(scalars[$0...].prefix(10))).utf8).base64EncodedString())?="
        }
        let lines = [
            "From: \(from)", "To: " + to.joined(separator: ",\r\n "),
            "Date: " + String(decoding: date[..<length], as: UTF8.self),
            "Message-ID: <\(id).\(from)>", "Subject: " + words.joined(separator: "\r\n "),
            "MIME-Version: 1.0",
            "Content-Type: text/plain; charset=utf-8", "Content-Transfer-Encoding: base64", "",
            Data(text.utf8).base64EncodedString(options: .lineLength76Characters), "",
        ]
        return Array(lines.joined(separator: "\r\n").utf8)
    }
}
