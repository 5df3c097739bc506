import ConnectorKit
import HTTPClient
import Model
import Posix
import Settings
import Uploads

struct ServiceNotifier: NotifierConnector {
    static let name = "service"
    static let isAllowedInSite = true
    static let summary =
        "Sends each notification to a chat, push or monitoring service. The key `service` selects this type."
    static let example = """
        service = "ntfy"
        url = "https://ntfy.example/greenhouse"
        """

    private let service: NotificationService
    private let settings: HTTPSinkConfiguration
    private let urlFile: String?
    private let recipient: String

    var url: String? { settings.url }
    var audience: Audience { service.isMonitor ? .monitor : .people }
    var kind: String { service.rawValue }

    /// A query may have a login.
    var subscription: String? {
        service == .ntfy ? (try? resolve()).map { String($0.0.url.prefix { $0 != "?" }) } : nil
    }

    static func isMeant(by table: TableReader) -> Bool { table.has("service") }

    init?(_ table: TableReader) {
        let service = table.required(
            "service", ValueType<NotificationService>.choice, example: #""ntfy""#, inSite: true,
            "The service to send to.")
        let settings = HTTPSinkConfiguration(
            table, example: "", mayCompress: false, mayConfirm: false,
            service: (
                "The URL of the ntfy topic, the Gotify server, the webhook or the health check. Telegram and Pushover do not need one.",
                "The token for ntfy, Telegram, Pushover or Gotify."
            ))
        urlFile = table.optional(
            "url_file", .secretFile, inSite: true,
            "A file that holds the URL. Use it instead of `url` if the URL is secret.")
        let chat = table.when(service ?? .telegram == .telegram, #"with service = "telegram""#) {
            table.required(
                "chat", .text, example: #""123456789""#, inSite: true, field: FormField(.text, "Chat"),
                "The id of the chat.")
        }
        let user = table.when(service ?? .pushover == .pushover, #"with service = "pushover""#) {
            table.required(
                "user", .text, example: #""uQiRzpo4DXghDmr9QzzfQu27cmVRsG""#, inSite: true,
                "The key of the user or group.")
        }
        recipient = chat ?? user ?? ""
        guard let service, var settings else { return nil }
        if table.has("url") {
            table.reject("url_file", because: "cannot be used with `url`")
        } else if let url = service.defaultURL {
            settings.url = url
        } else if !table.has("url_file") {
            table.reportMissing("url", example: "url = \"https://…\"")
        }
        if service.needsToken, !table.has("token_file") {
            table.reportMissing("token_file", example: "token_file = \"\(service.rawValue).token\"")
        }
        if service == .ntfy, let (_, _, path) = Address.parts(settings.url),
            path.prefix(while: { $0 != "?" }).allSatisfy({ $0 == "/" })
        {
            table.addError("url", "must end with the topic", suggestion: "such as https://ntfy.sh/TOPIC")
        }
        self.service = service
        self.settings = settings
    }

    func send(_ notification: NotificationContent, _ context: SinkContext) async -> NotifierAnswer {
        NotifierAnswer(await deliver(notification, context))
    }

    private func deliver(_ notification: NotificationContent, _ context: SinkContext) async -> SendOutcome {
        do {
            var (account, settings) = try resolve()
            account.recipient = context.memory.movedTo ?? account.recipient
            var answer = await HTTPSink.perform(
                service.request(notification, account), with: settings, by: context.transport)
            if let recipient = service.newRecipient(in: answer) {
                context.memory.movedTo = recipient
                account.recipient = recipient
                answer = await HTTPSink.perform(
                    service.request(notification, account), with: settings, by: context.transport)
            }
            return Self.hiding(account, in: service.outcome(of: answer))
        } catch {
            return .unavailable(reason: error.message, retryAfter: nil)
        }
    }

    func probe(_ check: String, _ context: SinkContext) async -> Finding? {
        do {
            var (account, settings) = try resolve()
            settings.timeout = context.limited(settings.timeout)
            let (call, successes) = service.probe(account)
            let answer = await HTTPSink.perform(call, with: settings, by: context.transport)
            if successes.contains(answer.status) {
                return Finding(
                    check, .ok, "\(service.rawValue) accepts the login; covey notify test tries the right to send")
            }
            guard successes.isEmpty || answer.outcome != .accepted else {
                return Finding(
                    check, .problem, "the server does not answer as \(service.rawValue) does", remedy: "check url")
            }
            return Finding(
                check, Self.hiding(account, in: answer.outcome),
                success: "\(service.rawValue) accepts connections; covey notify test sends a message")
        } catch {
            return Finding(check, .problem, error.message)
        }
    }

    /// A redirect or an error page may repeat the address.
    private static func hiding(_ account: NotificationService.Account, in outcome: SendOutcome) -> SendOutcome {
        func hide(_ reason: String) -> String {
            let path = Address.parts(account.url).map { "\($0.2)" } ?? ""
            let secrets = path.split(whereSeparator: "/?&=".contains).map(String.init) + [account.token]
            return secrets.filter { $0.count >= 8 }.reduce(reason) { $0.replacing($1, with: "…") }
        }
        switch outcome {
        case .unavailable(let reason, let wait): return .unavailable(reason: hide(reason), retryAfter: wait)
        case .refused(let reason), .tooLarge(let reason): return .refused(reason: hide(reason))
        case .accepted, .omitted, .partial, .deferred: return outcome
        }
    }

    private struct Failure: Error {
        let message: String
    }

    /// Reads the secrets. They are never part of a message.
    private func resolve() throws(Failure) -> (NotificationService.Account, HTTPSinkConfiguration) {
        func secret(_ path: String) throws(Failure) -> String {
            let line: String
            do { line = try SavedText.firstLine(secretFile(path, limit: 8192), of: path) } catch {
                throw Failure(message: "\(error)")
            }
            let words = line.split(whereSeparator: \.isWhitespace)
            guard words.count == 1, words[0].utf8.allSatisfy({ $0 < 0x7F }) else {
                throw Failure(message: "\(path) must have one word")
            }
            return String(words[0])
        }
        var settings = settings
        let url = try urlFile.map(secret) ?? settings.url
        guard let (scheme, authority, _) = Address.parts(url), ["http", "https"].contains(scheme),
            Address.split(authority) != nil
        else {
            throw Failure(message: "\(urlFile ?? "url") must have an address that begins with https://")
        }
        let token = try settings.tokenFile.map(secret) ?? ""
        settings.url = "\(scheme)://\(authority)/"
        if service.embedsToken { settings.tokenFile = nil }
        return (NotificationService.Account(url: url, token: token, recipient: recipient), settings)
    }
}
