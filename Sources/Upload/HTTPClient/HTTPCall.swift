package import Uploads

/// One request that is no batch, such as a notification.
package struct HTTPCall: Sendable {
    package struct Answer: Sendable {
        /// 0 if there was no answer.
        package let status: Int
        package let body: [UInt8]
        /// What the status means to most receivers.
        package let outcome: SendOutcome
        /// `true` if the server has refused the request, and offers digest authentication.
        package var asksForDigest = false
        /// The same for basic authentication.
        package var asksForBasic: Bool = false
        /// It differs between servers, but not between like answers of one; `nil` if there was no answer.
        package var signature: UInt64?
        /// `true` for a success with a web page, which may come from the receiver or from a captive portal.
        package var isDoubtful = false
    }

    /// `nil` only connects.
    package var method: String?
    /// It may contain a token, so it is never part of a message.
    package var url: String
    package var contentType: String
    package var body: [UInt8]
    /// The rest of a longer answer is not read.
    package var answerBytes = HTTPResponse.bodyBytes

    package init(_ method: String? = "POST", url: String, contentType: String = "application/json", body: [UInt8] = [])
    {
        self.method = method
        self.url = url
        self.contentType = contentType
        self.body = body
    }
}

extension HTTPCall.Answer {
    init(failure: String) { self.init(status: 0, body: [], outcome: .unavailable(reason: failure, retryAfter: nil)) }
}
