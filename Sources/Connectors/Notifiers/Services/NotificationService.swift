import ConnectorKit
import HTTPClient
import Model
import Uploads

/// The requests and answers of chat, push and monitoring services. Pure. `Tests/Counterparts/services.py` has their
/// sources.
///
/// Names come from devices, so each service gets its text in the form in which it interprets nothing.
enum NotificationService: String, CaseIterable {
    case ntfy, telegram, pushover, gotify, slack, discord, teams, healthchecks
    case uptimeKuma = "uptime-kuma"

    /// Where and as whom a message is sent.
    struct Account {
        let url: String
        let token: String
        /// Telegram's chat, or Pushover's user.
        var recipient: String
    }

    /// Below the limit of every service, also after escaping.
    private static let textLimit = 900
    /// Pushover blocks an address that repeats refused requests.
    private static let pushoverPause = Duration.seconds(900)

    var defaultURL: String? {
        switch self {
        case .telegram: "https://api.telegram.org"
        case .pushover: "https://api.pushover.net"
        default: nil
        }
    }

    /// `true` if the token is part of the request, and not of the header `Authorization`.
    var embedsToken: Bool { self == .telegram || self == .pushover }

    /// `true` if it shows a state, and not messages.
    var isMonitor: Bool { self == .healthchecks || self == .uptimeKuma }

    var needsToken: Bool { embedsToken || self == .gotify }

    // MARK: Requests

    func request(_ notification: NotificationContent, _ account: Account) -> HTTPCall {
        let text = Self.shortened(notification.text)
        let (base, query) = Self.split(account.url)
        let isUrgent = notification["state"] == "active"
        // Quiet, normal, loud and loudest.
        let level =
            isUrgent
            ? ["info": 1, "critical": 3][notification["severity"] ?? ""] ?? 2 : notification["health"] == nil ? 1 : 0
        switch self {
        case .ntfy:
            let slash = base.lastIndex(of: "/") ?? base.startIndex
            let members =
                #""topic":\#(Escaped.json(String(base[slash...].dropFirst()))),"#
                + #""message":\#(Escaped.json(text)),"priority":\#(level + 2),"#
                + Self.ntfyMembers(of: notification)
            return Self.post(base[...slash] + query, members)
        case .telegram:
            // Without an entity, @names and /commands are recognized even in plain text.
            let entities = #"[{"type":"code","offset":0,"length":\#(text.utf16.count)}]"#
            return Self.post(
                "\(base)/bot\(account.token)/sendMessage",
                #""chat_id":\#(Escaped.json(account.recipient)),"text":\#(Escaped.json(text)),"entities":\#(entities),"#
                    + #""link_preview_options":{"is_disabled":true},"disable_notification":\#(level == 0)"#)
        case .pushover:
            return Self.form(
                base + "/1/messages.json",
                [
                    "token": account.token, "user": account.recipient, "message": text,
                    "priority": "\([-1, 0, 0, 1][level])",
                ])
        case .gotify:
            return Self.post(base + "/message", #""message":\#(Escaped.json(text)),"priority":\#([1, 4, 6, 9][level])"#)
        case .slack:
            let escaped = text.replacingScalars(["&": "&amp;", "<": "&lt;", ">": "&gt;"])
            return Self.post(
                account.url,
                #""text":\#(Escaped.json(escaped)),"mrkdwn":false,"unfurl_links":false,"unfurl_media":false"#)
        case .discord:
            let marks = Dictionary(uniqueKeysWithValues: #"\*_~`|[]<>#"#.unicodeScalars.map { ($0, "\\\($0)") })
            // Without `wait` it answers before it has stored the message. The flag suppresses previews.
            return Self.post(
                base + (query.isEmpty ? "?" : query + "&") + "wait=true",
                #""content":\#(Escaped.json(text.replacingScalars(marks))),"allowed_mentions":{"parse":[]},"flags":4"#)
        case .teams:
            // A TextRun has no Markdown, but may expand {{DATE(…)}}.
            let block =
                #"{"type":"RichTextBlock","inlines":[{"type":"TextRun","text":\#(Escaped.json(text.replacingScalars(["{": "{\u{200B}"])))}]}"#
            let card = #"{"type":"AdaptiveCard","version":"1.2","body":[\#(block)]}"#
            return Self.post(
                account.url,
                #""type":"message","attachments":[{"contentType":"application/vnd.microsoft.card.adaptive","content":\#(card)}]"#
            )
        case .healthchecks:
            return HTTPCall(
                url: base + (notification.isDown ? "/fail" : "") + query, contentType: "text/plain; charset=utf-8",
                body: Array(text.utf8))
        case .uptimeKuma:
            // Version 1 takes only GET. The address that it shows has a query already.
            return HTTPCall(
                "GET",
                url:
                    "\(base)?status=\(notification.isDown ? "down" : "up")&msg=\(NotificationTemplate.escaped(text, for: .url))"
            )
        }
    }

    /// Returns the title, and the links to the web UI. Those have no token, as the server and all subscribers see them.
    /// The action opens the page, which acknowledges with the token that the phone has.
    private static func ntfyMembers(of notification: NotificationContent) -> String {
        var members = [#""title":\#(Escaped.json(shortened(notification.title)))"#]
        guard let page = notification.pageURL else { return members[0] }
        members.append(#""click":\#(Escaped.json(page + (notification["alarm"] == nil ? "" : "#alarms")))"#)
        if notification["state"] == "active", let rule = notification.rule {
            let alarm = "\(rule): \(notification["series"] ?? "")"
            let url = Escaped.json(page + "#alarms?ack=" + alarm.percentEncoded())
            members.append(#""actions":[{"action":"view","label":"Acknowledge","url":\#(url),"clear":true}]"#)
        }
        return members.joined(separator: ",")
    }

    /// A request that reaches no person, and the statuses that show that the login is right. Without them, it only
    /// connects.
    func probe(_ account: Account) -> (call: HTTPCall, successes: [Int]) {
        let base = Self.split(account.url).base
        switch self {
        case .ntfy where !account.token.isEmpty:
            return (HTTPCall("GET", url: base[...(base.lastIndex(of: "/") ?? base.startIndex)] + "v1/account"), [200])
        case .telegram:
            return (
                Self.post("\(base)/bot\(account.token)/getChat", #""chat_id":\#(Escaped.json(account.recipient))"#),
                [200]
            )
        case .pushover:
            return (
                Self.form(base + "/1/users/validate.json", ["token": account.token, "user": account.recipient]), [200]
            )
        // Both check the login before they refuse a message without text.
        case .gotify: return (Self.post(base + "/message", ""), [400])
        case .slack: return (Self.post(account.url, ""), [400])
        case .discord: return (HTTPCall("GET", url: base), [200])
        case .ntfy, .teams, .healthchecks, .uptimeKuma: return (HTTPCall(nil, url: account.url), [])
        }
    }

    // MARK: Answers

    /// All messages have the same form and a safe length. So a refusal means a wrong setting, and the message waits for
    /// the right one.
    func outcome(of answer: HTTPCall.Answer) -> SendOutcome {
        let json = JSONValue(answer.body)
        let text = String(decoding: answer.body.prefix(160), as: UTF8.self).filter { !$0.isNewline }
        if self == .pushover, (400..<500).contains(answer.status), answer.status != 429, json != nil,
            let reason = answer.outcome.failure
        {
            return .unavailable(reason: reason, retryAfter: Self.pushoverPause)
        }
        switch answer.outcome {
        case .accepted, .omitted, .partial, .deferred:
            let isReceipt =
                switch self {
                case .ntfy, .gotify, .discord: json?["id"] != nil
                case .telegram, .uptimeKuma: json?["ok"] == .flag(true)
                case .pushover: json?["status"]?.integer == 1
                case .slack, .healthchecks: text.lowercased() == "ok"
                case .teams: !text.hasPrefix("<")
                }
            return isReceipt
                ? .accepted
                : .unavailable(
                    reason: "\(answer.status), but \(rawValue) would confirm a message in other words: \(text)",
                    retryAfter: nil)
        case .refused(let reason), .tooLarge(let reason): return .unavailable(reason: reason, retryAfter: nil)
        case .unavailable(let reason, let wait):
            guard answer.status == 429, wait == nil else { return answer.outcome }
            let seconds = (json?["parameters"] ?? json)?["retry_after"].flatMap { Double($0.plain) } ?? 5
            return .unavailable(
                reason: reason, retryAfter: .seconds(seconds.isFinite ? min(max(seconds, 1), 86_400) : 5))
        }
    }

    /// The new id of a group of Telegram that has become a supergroup.
    func newRecipient(in answer: HTTPCall.Answer) -> String? {
        guard self == .telegram, answer.status == 400 else { return nil }
        return JSONValue(answer.body)?["parameters"]?["migrate_to_chat_id"]?.integer.map { String($0) }
    }

    // MARK: Texts

    private static func shortened(_ text: String) -> String {
        var room = textLimit
        let start = text.unicodeScalars.prefix { scalar in
            room -= scalar.utf16.count
            return room >= 0
        }
        return String(String.UnicodeScalarView(start)) + (room < 0 ? "…" : "")
    }

    /// The URL without final slashes, and its query with the question mark.
    private static func split(_ url: String) -> (base: String, query: String) {
        var base = url.prefix { $0 != "?" }
        let query = url[base.endIndex...]
        while base.hasSuffix("/") { base.removeLast() }
        return (String(base), String(query))
    }

    private static func post(_ url: String, _ members: String) -> HTTPCall {
        HTTPCall(url: url, body: Array("{\(members)}".utf8))
    }

    private static func form(_ url: String, _ fields: KeyValuePairs<String, String>) -> HTTPCall {
        let body = fields.map { "\($0.key)=" + NotificationTemplate.escaped($0.value, for: .url) }.joined(
            separator: "&")
        return HTTPCall(url: url, contentType: "application/x-www-form-urlencoded", body: Array(body.utf8))
    }
}

extension NotificationContent {
    fileprivate var isDown: Bool { hasTrouble || self["health"] == "failed" }

    /// The name of the alarm's rule; `nil` for faults, tests and heartbeats.
    fileprivate var rule: String? { self["alarm"].flatMap { $0.hasPrefix("(") ? nil : $0 } }

    /// Such as `Alarm: frost`.
    fileprivate var title: String {
        switch (self["state"], rule) {
        case ("active", let rule?): "Alarm: \(rule)"
        case ("active", nil): "Fault"
        case ("cleared", let rule?): "Cleared: \(rule)"
        case ("cleared", nil): "Fault ended"
        case ("test", _): "Test"
        case (_, let rule?): "Earlier alarm: \(rule)"
        case (_, nil): self["health"] == nil ? "Earlier fault" : "Heartbeat"
        }
    }
}
