import ConnectorKit
import HTTPClient
import Model
import Settings
import Uploads

struct MailNotifier: NotifierConnector {
    static let name = "e-mail"
    static let isAllowedInSite = true
    static let summary = "Sends each notification by SMTP. A `url` that begins with `smtp` selects this type."
    static let example = """
        url = "smtp://mail.example:587"
        to = "grower@example.org"
        """

    let account: MailAccount

    static func isMeant(by table: TableReader) -> Bool {
        let url = table.peek("url") ?? ""
        return url.hasPrefix("smtp") || table.has("to") && !url.hasPrefix("http")
    }

    init?(_ table: TableReader) {
        let url = table.required(
            "url", ValueType.url.checked("`smtp://HOST[:PORT]` or `smtps://HOST[:PORT]`", Self.checkURL),
            example: #""smtp://mail.example:587""#, inSite: true,
            field: FormField(.url, "Mail server", suggestions: ["smtp://mail.example:587"]),
            "The mail server. `smtp://` uses STARTTLS if `username` or `ca_file` is set.")
        let address = ValueType.text.checked("address", Self.checkAddress)
        let to =
            table.required(
                "to", .list(of: address), example: #""name@example.org""#, inSite: true, field: FormField(.text, "To"),
                "The recipients.")
            ?? []
        account = MailAccount(
            url: url ?? "",
            from: Escaped.header(
                table.value(
                    "from", address, default: to.first ?? "", shown: "the first of `to`", inSite: true,
                    field: FormField(.text, "From"), "The sender.")),
            to: to.map(Escaped.header),
            username: table.optional(
                "username", .text, inSite: true, field: FormField(.text, "User"), "The user name for the mail server."),
            passwordFile: table.optional(
                "password_file", .secretFile, inSite: true, field: FormField(.secret, "Password"),
                "The password for that user name."),
            caFile: table.optional(
                "ca_file", .certificateFile, unset: "the system's CAs", inSite: true,
                "The CA certificates used to verify the server."))
        if table.has("username") != table.has("password_file") {
            table.addError("username", "and `password_file` must be set together")
        }
    }

    private static func checkURL(_ url: String) throws {
        guard let (scheme, authority, path) = Address.parts(url), ["smtp", "smtps"].contains(scheme),
            Address.split(authority) != nil,
            path.isEmpty
        else { throw InvalidValue("must be smtp://HOST[:PORT] or smtps://HOST[:PORT]") }
    }

    private static func checkAddress(_ text: String) throws {
        guard text.split(separator: "@").count == 2, text.allSatisfy({ $0.isASCII && !" <>,".contains($0) }) else {
            throw InvalidValue("must be an address such as \"name@example.org\", not \(quoted(text))")
        }
    }

    func send(_ notification: NotificationContent, _ context: SinkContext) async -> NotifierAnswer {
        NotifierAnswer(await deliver(notification, context))
    }

    private func deliver(_ notification: NotificationContent, _ context: SinkContext) async -> SendOutcome {
        let text = notification.members.map { "\($0.key): \($0.value)\r\n" }.joined()
        let id = notification["id"]
        func send(to recipients: [String]) async -> MailAccount.Attempt {
            await account.send(subject: notification.text, text: text, id: id, to: recipients, by: context.transport)
        }
        if !context.memory.has(id) {
            let result = await send(to: account.to)
            guard result.isOfRecipient else { return result.outcome }
        }
        return await context.memory.send(id, to: account.to) { await send(to: [$0]).outcome }
    }

    var url: String? { account.url }

    func probe(_ check: String, _ context: SinkContext) async -> Finding? {
        let outcome = await account.probe(timeout: SinkProbe.timeout, by: context.transport)
        return Finding(
            check, outcome,
            success: "the mail server answers, and refuses no login; covey notify test tries the recipients")
    }
}
