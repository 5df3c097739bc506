package import Model

/// `/v1/alarms`.
package struct AlarmsDocument: Document {
    /// Also an element of the retained topic `covey/GATEWAY/alarms`.
    package struct Alarm: Document {
        package var name = ""
        package var alarm: String?
        package var series: String?
        package var severity: String?
        package var text: String?
        package var unit: String?
        package var measured: String?
        package var value: Double?
        package var limit: Double?
        package var gateway = ""
        package var since = UnixTime(0)
        package var acknowledgedAt: UnixTime?
        package var isSilenced = false
        package var isEscalated = false

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("name", &name, "ALARM: SERIES")
            member("alarm", &alarm)
            member("series", &series)
            member("severity", &severity, "info, warning or critical")
            member("text", &text)
            member("unit", &unit)
            member("measured", &measured, "The time of the value")
            member("value", &value, "The value that has raised it")
            member("limit", &limit)
            member("gateway", &gateway)
            member("since_t", &since)
            member("acknowledged_t", &acknowledgedAt)
            member("silenced", &isSilenced)
            member("escalated", &isEscalated)
        }
    }

    package struct Silence: Document {
        package var pattern = ""
        package var until = UnixTime(0)

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("pattern", &pattern)
            member("until_t", &until)
        }
    }

    package var takesPart = false
    package var alarms: [Alarm] = []
    package var silences: [Silence] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member(
            "takes_part", &takesPart,
            "False if this gateway has no alarms, notifiers or relays, and does not follow those of others")
        member("alarms", &alarms)
        member("silences", &silences)
    }
}

/// `/v1/alarms/history`.
package struct AlarmHistoryDocument: Document {
    package struct Event: Document {
        package var time = UnixTime(0)
        package var gateway = ""
        package var state = ""
        package var alarm = ""
        package var series = ""
        package var text = ""

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("t", &time)
            member("gateway", &gateway)
            member("state", &state, "active, cleared, history, acknowledged, silenced, escalated or overridden")
            member("alarm", &alarm)
            member("series", &series)
            member("text", &text)
        }
    }

    package var takesPart = false
    package var events: [Event] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("takes_part", &takesPart)
        member("events", &events)
    }
}

/// An element of `/v1/notify`.
package struct NotifierDocument: Document {
    package var name = ""
    package var kind = ""
    package var subscription: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("name", &name)
        member("kind", &kind)
        member("subscription", &subscription, "The address at which a phone can subscribe")
    }
}

/// An element of the answer of `/v1/notify/test`.
package struct NotifierTestDocument: Document {
    package var name = ""
    package var failure: String?

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("name", &name)
        member("failure", &failure, "Null if the message was accepted")
    }
}
