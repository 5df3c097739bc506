package import Model

/// The form of a `Condition`.
package struct ConditionDocument: Document {
    package var code = ""
    package var severity = ""
    package var subject = ""
    package var text = ""
    package var remedy = ""
    package var since: UnixTime?
    package var peer: String?
    package var cause: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("code", &code, "Conditions.md lists the codes")
        member("severity", &severity, "warning, degraded or failed")
        member("subject", &subject)
        member("text", &text)
        member("remedy", &remedy)
        member("since_t", &since)
        member("peer", &peer, "The other gateway that has reported it")
        member("cause", &cause, "What has failed. Conditions with one cause have the same text here")
    }
}

extension Condition: DocumentValue {
    package static var schema: Schema { ConditionDocument.schema }

    /// A severity of a later version counts as a warning.
    package init(reading json: JSONValue) throws(DocumentError) {
        let document = try ConditionDocument(reading: json)
        self.init(
            code: document.code, severity: Severity(rawValue: document.severity) ?? .warning, subject: document.subject,
            text: document.text, remedy: document.remedy, since: document.since)
        peer = document.peer
        cause = document.cause
    }

    package func write(to json: inout JSONWriter) {
        let document = ConditionDocument {
            $0.code = code
            $0.severity = severity.rawValue
            $0.subject = subject
            $0.text = text
            $0.remedy = remedy
            $0.since = since
            $0.peer = peer
            $0.cause = cause
        }
        document.write(to: &json)
    }
}
