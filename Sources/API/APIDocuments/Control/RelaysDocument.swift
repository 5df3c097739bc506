package import Model

/// `/v1/relays`, and the answer of `/v1/override`.
package struct RelaysDocument: Document {
    package enum State: String, DocumentWord {
        case on, off
    }

    package enum Timer: String, DocumentWord {
        case covey, own, unsupported
    }

    package struct Relay: Document {
        package var device = ""
        package var gateway = ""
        package var reported: State?
        package var wanted: State?
        package var reason: String?
        package var obstacle: String?
        package var protection: String?
        package var hasFailed = false
        package var overrideEnd: UnixTime?
        package var timer: Timer?
        package var timerLength: Double?
        package var inputs: [Input] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("device", &device)
            member("gateway", &gateway, "The one that switches it")
            member("reported", &reported)
            member("wanted", &wanted)
            member("reason", &reason, "Who wants that state")
            member("obstacle", &obstacle, "Why it is not confirmed")
            member("protection", &protection, "Why a protection keeps it off")
            member("failed", &hasFailed, "It has a failure that a person can reset")
            member("override_until_t", &overrideEnd)
            member("timer", &timer, "Who sets its dead man's timer. Null or unsupported: it stays on without a gateway")
            member("timer_s", &timerLength, "The length of the timer that Covey sets")
            member("inputs", &inputs, "Up to 16 values of its controls, protections and alarms")
        }
    }

    package struct Input: Document {
        package var rule = ""
        package var series = ""
        package var value: Double?
        package var state: String?
        package var unit: String?
        package var time = UnixTime(0)

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("rule", &rule)
            member("series", &series)
            member("value", &value)
            member.ifPresent("state", &state, "The name of the state, if the value is not a number")
            member("unit", &unit)
            member("t", &time, "When the value was last known to hold")
        }
    }

    package var takesPart = false
    package var relays: [Relay] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("takes_part", &takesPart)
        member("relays", &relays)
    }
}

/// The answer of `/v1/command`, and the payload of `covey-result/GATEWAY/DEVICE`.
package struct OutcomeDocument: Document {
    package var id = ""
    package var device = ""
    package var verb = ""
    package var argument: String?
    package var state = ""
    package var reason: String?
    package var gateway: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("id", &id)
        member("device", &device)
        member("verb", &verb)
        member("argument", &argument)
        member("state", &state, "done, failed, expired, unknown or invalid")
        member("reason", &reason)
        member("gateway", &gateway)
    }
}
