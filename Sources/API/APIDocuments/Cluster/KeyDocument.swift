/// The cluster's key, and the progress of its change.
package struct KeyDocument: Document {
    package enum Stage: String, DocumentWord {
        case unaware, lacking, installed, using, done
    }

    package struct Change: Document {
        package var number = 0
        package var target = ""
        package var stage = Stage.unaware
        package var waitsFor: [AwaitedGateway] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("number", &number)
            member("target", &target)
            member("stage", &stage)
            member("waits_for", &waitsFor)
        }
    }

    package struct AwaitedGateway: Document {
        package var name = ""
        package var node = ""
        package var state = ""
        package var stage = Stage.unaware

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("name", &name)
            member("node", &node)
            member("state", &state, "That of the peer, or unknown")
            member("stage", &stage)
        }
    }

    package var id = ""
    package var known = 0
    package var error: String?
    package var change: Change?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("id", &id)
        member("known", &known, "The number of keys that are accepted")
        member("error", &error, "Why the keys cannot be stored")
        member("change", &change, "Null if the key was never changed")
    }
}
