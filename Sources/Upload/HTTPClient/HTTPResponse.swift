import CCurl
import FoundationEssentials
import Glibc
package import Model
import Uploads

/// The answer of a receiver, and its meaning for a batch or a notification. Pure.
///
/// | answer | outcome |
/// |---|---|
/// | 2xx with an empty body, or one that is neither a web page nor the echo of another batch | accepted |
/// | 2xx with a web page | unavailable: a captive portal, or a wrong url. A `confirm` with markup makes it a receipt |
/// | 2xx with the echo of another batch, or the error of a cloud function | unavailable |
/// | 2xx without the text or echo that `confirm` requires | unavailable |
/// | 2xx with a list `refused` of readings of the batch | partial |
/// | 400, 422 | refused, with the beginning of the body |
/// | 413 | too large |
/// | 407 | unavailable: it comes from the proxy |
/// | 429, 503 | unavailable, with a pause of `Retry-After`; for a batch without it, of a second |
/// | all others, including redirects | unavailable |
struct HTTPResponse {
    var status: Int
    var reasonPhrase: String
    var headers: HTTPHeaders
    /// At most ``bodyBytes``.
    var body: [UInt8]
    /// `true` if the body was longer than the limit.
    var isTruncated: Bool
    /// The certificates of the server in PEM form, if requested.
    var certificates = ""
    /// `true` if the status is a mail server's answer to a recipient.
    var isRecipientRefused = false

    /// Limit for the body. Real answers are short, but the page of a captive portal may be long.
    static let bodyBytes = 64 * 1024
    /// Limit for the quoted part of a body.
    static let excerptBytes = 160

    /// - Parameter now: Unix time, for a `Retry-After` date in an answer without `Date`.
    func outcome(
        for batch: NativeBatch?, confirmation: HTTPConfirmation? = nil, acceptsPage: Bool = false, now: UnixTime
    ) -> SendOutcome {
        switch status {
        case 200..<300 where isPage && !acceptsPage && confirmation?.isOfPage != true:
            return .unavailable(
                reason: "\(line) with a web page: a captive portal, or the url is not that of a receiver",
                retryAfter: nil)
        case 200..<300: return success(for: batch, confirmation)
        case 300..<400:
            let target = headers["Location"].map { " to \(excerpt(Array($0.utf8)))" } ?? ""
            return .unavailable(reason: "\(line): redirected\(target); redirects are not followed", retryAfter: nil)
        case 413 where batch != nil: return .tooLarge(reason: quoted)
        case 400, 413, 422: return .refused(reason: quoted)
        case 401, 403:
            return .unavailable(reason: "\(quoted); check the token and the client certificate", retryAfter: nil)
        case 407: return .unavailable(reason: HTTPFailure.proxyRefuses(status), retryAfter: nil)
        case 429, 503:
            return .unavailable(reason: quoted, retryAfter: retryAfter(now: now) ?? (batch == nil ? nil : .seconds(1)))
        default: return .unavailable(reason: quoted, retryAfter: nil)
        }
    }

    private var line: String { reasonPhrase.isEmpty ? "\(status)" : "\(status) \(reasonPhrase)" }

    private var quoted: String {
        guard isPage else { return body.isEmpty ? line : "\(line): \(excerpt(body))" }
        return title.map { "\(line): \($0)" } ?? line
    }

    /// The title of a web page, if it differs from the status: nginx gives its reason there.
    private var title: String? {
        let text = String(decoding: body, as: UTF8.self)
        guard let start = text.firstRange(of: "<title>"), let end = text[start.upperBound...].firstRange(of: "</title>")
        else {
            return nil
        }
        let title = excerpt(Array(text[start.upperBound..<end.lowerBound].utf8))
        return title == line || title.isEmpty ? nil : title
    }

    /// The body decides, as Express calls any text `text/html`, and portals do not always do so.
    var isPage: Bool {
        let start = String(decoding: body.prefix(4096), as: UTF8.self).lowercased().drop {
            $0.isWhitespace || $0 == "\u{FEFF}"
        }
        if start.first == "{" || start.first == "[" { return false }
        let type = headers["Content-Type"]?.lowercased() ?? ""
        // A receiver's plain answer may contain markup, as `saved<br>` does.
        let mayBeHTML = start.first == "<" || type.contains("html")
        if headers["Refresh"] != nil || mayBeHTML && Self.pageMarks.contains(where: { start.contains($0) }) {
            return true
        }
        let isXML = type.contains("/xml") || type.contains("+xml") || start.hasPrefix("<?xml")
        return start.first == "<" && !isXML
    }

    /// Tells the answers of different servers apart. Digits are left out, as they are often times and versions.
    var signature: UInt64 {
        let parts = [headers["Server"], headers["Content-Type"], title].map { ($0 ?? "").filter(\.isLetter) }
        return "\(status) \(parts.joined(separator: " "))".stableHash
    }

    private static let pageMarks = [
        "<html", "<!doctype html", "<head>", "<body ", "<meta ", "<script", "<a href", "<br", "<p>", "<wispaccess",
    ]

    private func success(for batch: NativeBatch?, _ confirmation: HTTPConfirmation?) -> SendOutcome {
        if case .text(let text) = confirmation, !String(decoding: body, as: UTF8.self).contains(text) {
            return .unavailable(
                reason: "\(line), without the \"\(text)\" that `confirm` asks for: \(excerpt(body))", retryAfter: nil)
        }
        if isTruncated, batch != nil, String(decoding: body, as: UTF8.self).contains(#""refused""#) {
            return .tooLarge(reason: "\(line), with more refused readings than fit into an answer")
        }
        let echo = isTruncated ? nil : try? JSONDecoder().decode(Echo.self, from: Data(body))
        if echo?.isError == true {
            return .unavailable(reason: "\(line), but the receiver failed: \(excerpt(body))", retryAfter: nil)
        }
        guard let batch, let echo, echo.hasLog else {
            if case .echo = confirmation {
                return .unavailable(
                    reason: "\(line), without the echo that `confirm` asks for: \(excerpt(body))", retryAfter: nil)
            }
            return batch.flatMap { echo?.outcome(of: $0) } ?? .accepted
        }
        guard echo.log == batch.log.description, echo.base == batch.base.rawValue, echo.count == batch.count else {
            return .unavailable(reason: "\(line), but it echoes another batch: \(excerpt(body))", retryAfter: nil)
        }
        return echo.outcome(of: batch)
    }

    /// `Retry-After` is a number of seconds or a date. A date is compared with the answer's own `Date`, as the board's
    /// clock may be years off.
    private func retryAfter(now: UnixTime) -> Duration? {
        guard let text = headers["Retry-After"] else { return nil }
        if let seconds = Int64(text.filter { $0 != " " }), seconds >= 0 { return .seconds(min(seconds, 1_000_000)) }
        guard let date = UnixTime(httpDate: text) else { return nil }
        let reference = headers["Date"].flatMap { UnixTime(httpDate: $0) } ?? now
        return .milliseconds(max(date.rawValue - reference.rawValue, 0))
    }
}

/// The content that an answer must have, besides its status, to count as a receipt. Many receivers answer 200 to
/// everything.
package enum HTTPConfirmation: Hashable, Sendable {
    /// `log`, `base` and `count` of the batch.
    case echo
    case text(String)

    /// `true` if the user expects a web page. A portal may well have a plain word such as `OK`.
    fileprivate var isOfPage: Bool { if case .text(let text) = self { text.contains("<") } else { false } }
}

/// The answer of a receiver that supports Covey.
private struct Echo: Decodable {
    let hasLog: Bool
    /// `true` for the answer of AWS Lambda after a failed function, which has status 200. Other receivers send an
    /// empty error with each success.
    let isError: Bool
    let log: String?
    let base: UInt64?
    let count: Int?
    let refused: [Refused]

    /// An object, or a bare offset. The offset may be in quotes.
    struct Refused: Decodable {
        let offset: UInt64?
        let reason: String?

        private enum Key: String, CodingKey {
            case offset, reason
        }

        init(from decoder: any Decoder) throws {
            let object = try? decoder.container(keyedBy: Key.self)
            let value = try? (object?.superDecoder(forKey: .offset) ?? decoder).singleValueContainer()
            offset = (try? value?.decode(UInt64.self)) ?? (try? value?.decode(String.self)).flatMap { UInt64($0) }
            reason = try? object?.decode(String.self, forKey: .reason)
        }
    }

    private enum Key: String, CodingKey {
        case log, base, count, errorMessage, refused
    }

    init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: Key.self)
        hasLog = container.contains(.log)
        let isErrorEmpty: Bool =
            (try? container.decodeNil(forKey: .errorMessage)) == true
            || (try? container.decode(String.self, forKey: .errorMessage)) == ""
            || (try? container.decode(Bool.self, forKey: .errorMessage)) == false
        isError = container.contains(.errorMessage) && !isErrorEmpty && !hasLog
        log = try? container.decode(String.self, forKey: .log)
        base = try? container.decode(UInt64.self, forKey: .base)
        count = try? container.decode(Int.self, forKey: .count)
        refused = (try? container.decode([Refused].self, forKey: .refused)) ?? []
    }

    func outcome(of batch: NativeBatch) -> SendOutcome {
        guard !refused.isEmpty else { return .accepted }
        let reasons = Dictionary(
            refused.compactMap { entry in entry.offset.map { (Offset($0), entry.reason ?? "no reason") } }
        ) { first, _ in first }
        let entries = batch.items.compactMap { item in
            reasons[item.offset].map { Verdict.Entry(item, reason: $0.answerExcerpt) }
        }
        return SendOutcome(refusing: entries, of: batch.count)
    }
}

extension UnixTime {
    /// Reads any form of HTTP dates, such as `Sun, 06 Nov 1994 08:49:37 GMT`.
    init?(httpDate text: String) {
        let seconds = covey_curl_date(text)
        guard (0..<1 << 40).contains(seconds) else { return nil }
        self.init(Int64(seconds) * 1000)
    }
}

/// The beginning of a body as one printable line.
func excerpt(_ bytes: [UInt8]) -> String {
    let text = String(decoding: bytes.prefix(HTTPResponse.excerptBytes), as: UTF8.self)
    let printable = text.unicodeScalars.map { $0.value < 0x20 || $0.value == 0x7F ? " " : $0 }
    let line = String(String.UnicodeScalarView(printable))
    return bytes.count > HTTPResponse.excerptBytes ? line + "…" : line
}

/// Unix time of this board, which may be wrong.
package func wallNow() -> UnixTime {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return UnixTime(Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
}
