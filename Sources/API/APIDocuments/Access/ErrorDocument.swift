/// The answer with any status but 200 and 304.
package struct ErrorDocument: Document {
    package var error = ""
    package var hint: String?
    package var code: String?
    package var faults: [String]?
    package var key: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member.required("error", &error)
        member.ifPresent("hint", &hint)
        member.ifPresent("code", &code, "For shared state and commands")
        member.ifPresent("faults", &faults, "Those of a site file")
        member.ifPresent("key", &key, "The field of a set-up form that is wrong")
    }
}
