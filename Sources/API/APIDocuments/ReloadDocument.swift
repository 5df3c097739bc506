/// The answer of `/v1/reload`.
package struct ReloadDocument: Document {
    package var waiting: [String] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("waiting", &waiting, "The changes that need a restart")
    }
}
