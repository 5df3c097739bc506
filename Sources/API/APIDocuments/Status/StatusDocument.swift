package import Model

/// `/v1/status` and `covey status --json`.
package struct StatusDocument: Document {
    package struct Configuration: Document {
        package var since = UnixTime(0)
        package var faults: [String] = []
        package var waiting: [String] = []
        package var advice: [String] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("since_t", &since)
            member("faults", &faults, "Why the last reload has changed nothing")
            member("waits_for_restart", &waiting)
            member("advice", &advice, "Settings outside Covey that are recommended")
        }
    }

    /// The readings of one gateway on this disk.
    package struct Holding: Document {
        package var readings = 0
        package var pending = 0

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("readings", &readings)
            member("pending", &pending, "Those that a required upload lacks")
        }
    }

    package struct StaleDevices: Document {
        package var count = 0
        package var first: [String] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("count", &count)
            member("first", &first, "The names of the first five")
        }
    }

    package var gateway = ""
    package var node = ""
    package var version = ""
    package var health = HealthState.failed
    package var reasons: [String] = []
    package var conditions: [Condition] = []
    package var uptime = 0
    package var crashes = 0
    package var powerCuts = 0
    package var configuration = Configuration()
    package var ledger = LedgerDocument()
    package var tree = TreeDocument()
    package var ring = Ring()
    package var uploads: [UploadDocument] = []
    package var brokers: [BrokerDocument] = []
    package var peers: [PeerDocument] = []
    package var cluster: ClusterDocument?
    package var buckets: [BucketDocument] = []
    package var commands: Counts = [:]
    package var alarms: [AlarmDocument] = []
    package var holdings: [String: Holding] = [:]
    package var staleDevices = StaleDevices()

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("gateway", &gateway)
        member("node", &node)
        member("version", &version)
        member.required("health", &health)
        member("reasons", &reasons, "Why the health is not ok")
        member("conditions", &conditions, "What needs attention, the most severe first")
        member("uptime_s", &uptime)
        member("crashes", &crashes)
        member("power_cuts", &powerCuts)
        member("configuration", &configuration)
        member("ledger", &ledger)
        if !ledger.isBrief { member("tree", &tree) }
        member("ring", &ring)
        member("uploads", &uploads)
        member("brokers", &brokers)
        member("peers", &peers)
        member("covey", &cluster, "Null without a cluster")
        member("state", &buckets)
        member("commands", &commands, "The commands that this gateway has accepted, by their final states")
        member("alarms", &alarms)
        member("holdings", &holdings, "By node id")
        member("stale_devices", &staleDevices, "Devices that are silent for longer than their expected_interval")
    }
}

/// An active alarm.
package struct AlarmDocument: Document {
    package var name = ""
    package var gateway = ""
    package var since = UnixTime(0)

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("name", &name, "Its metric in the device (alarms)")
        member("gateway", &gateway, "The one that has raised it")
        member("since_t", &since)
    }
}
