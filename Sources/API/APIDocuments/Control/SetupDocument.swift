/// `/v1/setup`, and the answer to each change below it.
package struct SetupDocument: Document {
    package struct Form: Document {
        package var id: String = ""
        package var section: String = ""
        package var title: String = ""
        package var fields: [Field] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("id", &id)
            member("section", &section)
            member("title", &title)
            member("fields", &fields)
        }
    }

    package struct Field: Document {
        package var key: String = ""
        package var label: String = ""
        package var input: String = ""
        package var need: String = ""
        package var help: String = ""
        package var unset: String?
        package var initial: String?
        package var suggestions: [String] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("key", &key)
            member("label", &label)
            member(
                "input", &input,
                "text, number, duration, choice, name, series, state, relay, notifier, broker, new-relay, url or secret"
            )
            member("need", &need, "required, optional or advanced")
            member("help", &help)
            member.ifPresent("unset", &unset, "What holds without the key")
            member.ifPresent("initial", &initial, "For a new entry")
            member("suggestions", &suggestions)
        }
    }

    package struct Entry: Document {
        package var section: String = ""
        package var name: String = ""
        package var form: String?
        package var values: [String: String] = [:]
        package var obstacle: String?

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("section", &section)
            member("name", &name)
            member("form", &form, "Null if it cannot be changed here")
            member(
                "values", &values, "Those in effect. A secret is empty, and a URL has only its server, or ntfy's topic")
            member("obstacle", &obstacle, "Why it cannot be changed here")
        }
    }

    package struct Relay: Document {
        package var id: String = ""
        package var dialect: String = ""

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("id", &id)
            member("dialect", &dialect)
        }
    }

    package var version: String = ""
    package var canUndo: Bool = false
    package var forms: [Form] = []
    package var entries: [Entry] = []
    package var heardRelays: [Relay] = []
    package var brokers: [String] = []
    package var notes: [String] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("version", &version, "The version of the site file, which each change must name; empty without one")
        member("can_undo", &canUndo)
        member("forms", &forms)
        member("entries", &entries)
        member("heard_relays", &heardRelays, "The relays that can be added")
        member("brokers", &brokers)
        member("notes", &notes, "The warnings about the entry that was just saved")
    }
}

/// The answer of `/v1/setup/upload/NAME/test`.
package struct UploadTestDocument: Document {
    package var failure: String?

    package init() {}

    package mutating func declare(_ member: inout Members) { member("failure", &failure, "Null for success") }
}
