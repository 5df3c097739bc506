package import Model

/// `/v1/rules`, with the values that are in force.
package struct RulesDocument: Document {
    package struct Alarm: Document {
        package var name = ""
        package var series = ""
        package var above: Double?
        package var below: Double?
        package var state: String?
        package var except: [String] = []
        package var silence: Int?
        package var aggregate: String?
        package var severity = ""
        package var common = Common()

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("name", &name)
            member("series", &series)
            member("above", &above)
            member("below", &below)
            member.ifPresent("is", &state, "The state that begins it, in place of limits")
            member("except", &except)
            member("silent_s", &silence)
            member("aggregate", &aggregate)
            member("severity", &severity)
            common.declare(&member)
        }
    }

    package struct Control: Document {
        package var name = ""
        package var device: String?
        package var devices: [String] = []
        package var series: String?
        package var isScheduled = false
        package var common = Common()
        package var limits: [Limit] = []
        package var state: String?

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("name", &name)
            member("device", &device, "The first of its devices")
            member("devices", &devices)
            member("series", &series)
            member("scheduled", &isScheduled)
            common.declare(&member)
            member("limits", &limits)
            member.ifPresent("on_when", &state, "The state in which its relay is on, in place of limits")
        }
    }

    /// The members that alarms and controls have in common.
    package struct Common: Document {
        package var schedule: [String] = []
        package var nextStart: UnixTime?
        package var adjustable = Adjustable()

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("schedule", &schedule)
            member("next_t", &nextStart)
            member("adjustable", &adjustable)
        }
    }

    /// What the page may change.
    package struct Adjustable: Document {
        package var limits: [String] = []
        package var lowest: Double?
        package var highest: Double?
        package var hasSchedule = false
        package var shortest: Int?
        package var longest: Int?

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("limits", &limits)
            member("lowest", &lowest)
            member("highest", &highest)
            member("schedule", &hasSchedule)
            member("shortest_s", &shortest)
            member("longest_s", &longest)
        }
    }

    package struct Limit: Document {
        package var name = ""
        package var value: Double?
        package var bucket: String?
        package var key: String?

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("name", &name)
            member("value", &value)
            member("bucket", &bucket, "Set if the value is in a bucket")
            member("key", &key)
        }
    }

    package struct Adjustment: Document {
        package var key = ""
        package var author: String?
        package var time = UnixTime(0)
        package var isNewAlarm = false
        package var fault: String?
        package var text = ""
        package var file = FileValues()

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("key", &key)
            member("by", &author)
            member("t", &time)
            member("is_new_alarm", &isNewAlarm)
            member("fault", &fault)
            member("text", &text)
            member("file", &file, "What holds without the adjustment")
        }
    }

    package struct FileValues: Document {
        package var limits: [String: Double] = [:]
        package var schedule: [String] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("limits", &limits)
            member("schedule", &schedule)
        }
    }

    package var alarms: [Alarm] = []
    package var controls: [Control] = []
    package var commands: [String] = []
    package var notifiers: [String] = []
    package var adjustments: [Adjustment] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("alarms", &alarms)
        member("controls", &controls)
        member("commands", &commands, "The devices that accept commands")
        member("notifiers", &notifiers)
        member("adjustments", &adjustments)
    }
}
