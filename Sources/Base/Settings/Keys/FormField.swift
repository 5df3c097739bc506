/// How the web UI asks for the value of a key. The set-up accepts only keys that have one.
package struct FormField: Sendable {
    /// Raw values are part of the API.
    package enum Input: String, Sendable {
        case text, number, duration, choice
        /// The name of the entry, which never changes.
        case name
        /// These are chosen from what the gateway knows.
        case series, state, relay, notifier, broker
        /// A relay that the gateway has heard, and that has no entry yet. It also names the entry.
        case newRelay = "new-relay"
        /// Only its server is ever shown, as its path may be a password.
        case url
        /// The contents of the file that the key names. They are never shown.
        case secret
    }

    package let input: Input
    package let label: String
    /// The usual values, as they are written in the file.
    package let suggestions: [String]

    package init(_ input: Input, _ label: String, suggestions: [String] = []) {
        self.input = input
        self.label = label
        self.suggestions = suggestions
    }
}
