/// A kind of ``Condition``. `Documentation/Reference/Conditions.md` is made from this list.
package struct ConditionKind: Hashable, Sendable {
    /// Scripts and monitors rely on it, so it never changes.
    package let code: String
    package let severity: Condition.Severity
    /// For the manual.
    package let meaning: String
    /// What to do, unless a condition has a more precise remedy.
    package let remedy: String

    private init(_ code: String, _ severity: Condition.Severity, _ meaning: String, remedy: String) {
        self.code = code
        self.severity = severity
        self.meaning = meaning
        self.remedy = remedy
    }

    /// Makes the kind with this code. A code of a later version gets no meaning and no remedy.
    package init(code: String) { self = Self.byCode[code] ?? ConditionKind(code, .degraded, "", remedy: "") }

    package static func == (left: ConditionKind, right: ConditionKind) -> Bool { left.code == right.code }

    package func hash(into hasher: inout Hasher) { hasher.combine(code) }

    private static let byCode: [String: ConditionKind] = Dictionary(uniqueKeysWithValues: all.map { ($0.code, $0) })

    package static let diskNotWritable = ConditionKind(
        "disk-not-writable", .failed, "The ring cannot be written, so readings stay in memory.",
        remedy: "check the card: it may be full, read-only or worn out")
    package static let dataInOverlay = ConditionKind(
        "data-in-overlay", .degraded,
        "An overlay keeps all changes of `data_dir` in memory. With an older ring, the gateway is `failed`.",
        remedy: "disable the overlay in raspi-config; or put data_dir on another partition, "
            + "and set overlayroot=tmpfs:recurse=0 in cmdline.txt")
    package static let diskHung = ConditionKind(
        "disk-hung", .failed, "A commit has taken more than 5 s.",
        remedy: "check the card: it may be full, read-only or worn out")
    package static let segmentRetired = ConditionKind(
        "segment-retired", .degraded, "A part of the ring cannot be written, and is not used any more.",
        remedy: "plan to replace the card")
    package static let saveFailing = ConditionKind(
        "save-failing", .degraded,
        "A file beside the ring cannot be written. Its changes are in effect, and saving is repeated; a restart loses them.",
        remedy: "check the card: it may be full, read-only or worn out")
    package static let dataLost = ConditionKind(
        "data-lost", .degraded,
        "A file is missing or damaged, and this card has no copy. It is reported for a day, also after a restart.",
        remedy: "restore a backup with covey restore --from FILE, and plan to replace the card")
    package static let backupFailed = ConditionKind(
        "backup-failed", .degraded, "The last nightly backup has failed, as its disk is missing or full.",
        remedy: "check `backup_dir`, then run sudo systemctl start covey-backup")
    package static let fileRepaired = ConditionKind(
        "file-repaired", .warning,
        "A file was missing or damaged within the last day, and was made again from its copy or from other data.",
        remedy: "make a backup, and plan to replace the card")
    package static let gatewayCrashing = ConditionKind(
        "gateway-crashing", .degraded,
        "The gateway has crashed three times or more, without a day or a stop in between.",
        remedy: "journalctl -u covey -p warning shows how it ended; a signal 9 usually means a lack of memory")
    package static let gatewayCrashed = ConditionKind(
        "gateway-crashed", .warning,
        "The gateway has crashed or was killed within the last day. Power cuts do not count.",
        remedy: "journalctl -u covey -p warning shows how it ended; a restart ends this warning")
    package static let messageSetAside = ConditionKind(
        "message-set-aside", .warning,
        "Gateways have crashed twice while they read one message. It is left out for a day; other messages of its topic are read.",
        remedy: "report it as a bug, with its file in data_dir/set-aside of a gateway that has crashed")
    package static let statisticsFailing = ConditionKind(
        "statistics-failing", .degraded,
        "The hourly statistics cannot be read or written, or have missed readings.",
        remedy: "check the card; the statistics are rebuilt automatically from the ring and from peers")
    package static let brokerUnavailable = ConditionKind(
        "broker-unavailable", .degraded, "There is no connection to a broker.",
        remedy: "check the broker and the network: its sensors are not read meanwhile")
    package static let subscriptionRefused = ConditionKind(
        "subscription-refused", .degraded, "A broker refuses a subscription.",
        remedy: "allow the gateway's user to read this topic at the broker")
    package static let bridgeOffline = ConditionKind(
        "bridge-offline", .degraded, "The last word of zigbee2mqtt on `bridge/state` is that it is offline.",
        remedy: "start zigbee2mqtt, and check its adapter: its sensors are not read meanwhile")
    package static let brokerSilent = ConditionKind(
        "broker-silent", .degraded, "A broker has sent nothing for `silent_alarm`.",
        remedy: "check the sensors and their topics, or raise silent_alarm")
    package static let messagesDoubled = ConditionKind(
        "messages-doubled", .degraded, "Two gateways store each message of one broker.",
        remedy: "give both gateways the same url in [[broker]]")
    package static let messagesLost = ConditionKind(
        "messages-lost", .degraded,
        "A broker's stamps show that messages are missing, or the broker has lost the gateway's session.",
        remedy:
            "unless a gateway has crashed: raise max_queued_messages at the broker, and set queue_qos0_messages true")
    package static let stampsUnverified = ConditionKind(
        "stamps-unverified", .warning, "Messages have stamps, but the broker does not confirm that they are its own.",
        remedy: "let the gateway's user read $SYS/covey/stamps, or add Covey's plugin to this broker")
    package static let deviceUnreadable = ConditionKind(
        "device-unreadable", .degraded,
        "The last three messages of a device were rejected, or its driver finds nothing.",
        remedy: "check the sensor, and its [[device]] in the configuration")
    package static let loopFailed = ConditionKind(
        "loop-failed", .degraded, "The current of a 4–20 mA sensor is beyond its range.",
        remedy: "check the wires, the supply and the sensor")
    package static let probeMissing = ConditionKind(
        "probe-missing", .degraded, "A device has stopped listing one of its probes within the last week.",
        remedy: "repair or replace the probe, and restart the device; "
            + "covey devices assign gives its series to another probe, or marks it as removed")
    package static let probeReplaced = ConditionKind(
        "probe-replaced", .warning,
        "A new probe has recently continued the series of a missing one. The end of this condition is not notified.",
        remedy: "check that the new probe is in the place of the old one; covey devices assign changes its series")
    package static let sinkUnavailable = ConditionKind(
        "sink-unavailable", .degraded, "The sink of an upload is unreachable, or does not accept readings.",
        remedy: "check the sink and the uplink: readings are kept, and sent when it is back")
    package static let backlogGrowing = ConditionKind(
        "backlog-growing", .degraded, "An upload works, but its backlog has not shrunk for five minutes.",
        remedy:
            "send less with `gzip`, `format`, `every` or `only` in its [[upload]], or check its `max_rate` and the link; `since` gives up the backlog"
    )
    package static let uploadBudgetLow = ConditionKind(
        "upload-budget-low", .degraded, "An upload has used four fifths of its `monthly_budget`. Uploading continues.",
        remedy: "top up the SIM card, or send less with `metered`, `every` or `only`")
    package static let uploadNotBegun = ConditionKind(
        "upload-not-begun", .degraded, "The `since` of an upload is in the future, so it leaves out all readings.",
        remedy: "correct the date; covey uploads resend --since then sends what was left out")
    package static let topicsCollide = ConditionKind(
        "topics-collide", .warning,
        "A gateway of another site is at a broker where this one accepts changes of shared state, so one message may change both.",
        remedy: "set `shared_backend = true` in [site], or `control = false` in that [[broker]]")
    package static let readingsRefused = ConditionKind(
        "readings-refused", .degraded,
        "A sink has refused readings. They stay in the ring until their space is needed.",
        remedy:
            "remove the cause, then: covey uploads resend. Or leave the series out with except in [[upload]], then: covey uploads resend --discard"
    )
    package static let readingsEvicted = ConditionKind(
        "readings-evicted", .degraded, "Readings were overwritten, or lost with a gateway, before a sink had them.",
        remedy: "make the upload work again, or raise ring_size")
    package static let readingsDamaged = ConditionKind(
        "readings-damaged", .degraded, "Readings were damaged on the disk before a sink had them.",
        remedy: "run covey ring repair, and plan to replace the card")
    package static let readingsDropped = ConditionKind(
        "readings-dropped", .degraded, "Readings were not stored, as the ring or a queue was full.",
        remedy: "covey devices shows whose they are; make the uploads work again, or send less")
    package static let leavingCluster = ConditionKind(
        "leaving-cluster", .degraded, "The gateway leaves its cluster, or has left it.",
        remedy: "stop the gateway once it has left, or restart it to join again")
    package static let linkDown = ConditionKind(
        "link-down", .degraded, "The link to the other gateways does not run.",
        remedy: "check listen and key_file in [cluster]")
    package static let mdnsFailing = ConditionKind(
        "mdns-failing", .degraded, "Other gateways cannot be found by mDNS.",
        remedy: "install and start avahi-daemon, or set seeds in [cluster]")
    package static let protocolMismatch = ConditionKind(
        "protocol-mismatch", .degraded, "Another gateway has a version that cannot work with this one.",
        remedy: "upgrade the older gateway, or stop it")
    package static let certificateExpiring = ConditionKind(
        "certificate-expiring", .degraded,
        "The certificate of the web UI, or one that the configuration names, has expired, or will soon.",
        remedy: "replace the certificate, and run sudo systemctl reload covey")
    package static let keyRotationStalled = ConditionKind(
        "key-rotation-stalled", .degraded, "A change of the cluster's key does not progress.",
        remedy: "covey key rotate shows what it waits for")
    package static let peerMissing = ConditionKind(
        "peer-missing", .degraded, "Another gateway does not answer.",
        remedy: "check its power and network: the others upload its readings")
    package static let copiesMissing = ConditionKind(
        "copies-missing", .degraded, "Readings are on fewer disks than wanted.",
        remedy: "covey peers shows which gateway is missing or cannot store: start it, or check its card")
    package static let bucketImpaired = ConditionKind(
        "bucket-impaired", .degraded, "A bucket of shared state is unavailable, lacks voters, or has lost writes.",
        remedy: "start the missing gateways; covey state shows the buckets")
    package static let bucketSingleVoter = ConditionKind(
        "bucket-single-voter", .warning, "A bucket has one voter, although the cluster has three or more gateways.",
        remedy: "add two voters while it runs: covey state voters BUCKET add GATEWAY")
    package static let commandsUnavailable = ConditionKind(
        "commands-unavailable", .degraded, "A device accepts no commands.",
        remedy: "check the device, its broker, or covey-outputs.service")
    package static let nameAmbiguous = ConditionKind(
        "name-ambiguous", .degraded, "Several gateways have the same name.",
        remedy: "set another name in [gateway] on one of them")
    package static let notifierFailing = ConditionKind(
        "notifier-failing", .degraded, "Notifications cannot be delivered.",
        remedy: "check the service, and its [[notify]] in the configuration")
    package static let notifierUnconfirmed = ConditionKind(
        "notifier-unconfirmed", .warning,
        "A webhook answers with a web page, or a notifier's topic has no subscriber. Its notifications are kept.",
        remedy: "check the service; `confirm` or `require_subscriber` in its [[notify]] says what counts as delivered")
    package static let notifierBudgetUsed = ConditionKind(
        "notifier-budget-used", .degraded, "Notifications wait, as their notifier has used up its `budget`.",
        remedy: "give alarms that change often a `hysteresis` or a `hold`, or raise `budget`")
    package static let alarmLimit = ConditionKind(
        "alarm-limit", .degraded, "Alarms match more series than can be watched.",
        remedy: "make the patterns of the alarms narrower")
    package static let deviceLimit = ConditionKind(
        "device-limit", .degraded,
        "The table of devices is full, and none can give way; or a device was refused for that reason within the last day.",
        remedy: "make the topics of [[device]] narrower, or the patterns of the alarms")
    package static let partQuarantined = ConditionKind(
        "part-quarantined", .degraded, "A part of the gateway has failed repeatedly, and is paused.",
        remedy: "remove the cause: the part restarts automatically")
    package static let configurationRefused = ConditionKind(
        "configuration-refused", .degraded, "The configuration file has errors, and the previous one is in use.",
        remedy: "correct them with sudo covey edit")
    package static let restartNeeded = ConditionKind(
        "restart-needed", .degraded, "A change of the configuration waits for a restart.",
        remedy: "run sudo systemctl restart covey")
    package static let ledgerUnbalanced = ConditionKind(
        "ledger-unbalanced", .degraded, "The counts of readings do not add up.",
        remedy: "report this bug, with the output of covey status --json")
    package static let siteFileRefused = ConditionKind(
        "site-file-refused", .degraded, "The gateway cannot use the newest site file, and keeps an earlier one.",
        remedy: "remove the cause with sudo covey edit on this gateway, or run covey site rollback")
    package static let siteFileWithdrawn = ConditionKind(
        "site-file-withdrawn", .warning,
        "A new site file has failed its trial on this gateway. The others never got it.",
        remedy: "correct the file, and apply it again")
    package static let fileUnshared = ConditionKind(
        "file-unshared", .warning,
        "A password, token or certificate beside covey.toml is newer than the copy that the site uses.",
        remedy: "run sudo covey edit, which gives it to all boards; or delete it")
    package static let siteAddressBypassed = ConditionKind(
        "site-address-bypassed", .warning,
        "Clients connect to one board instead of the site's virtual IP, and would fail with that board.",
        remedy: "give them the site's virtual IP as their broker")
    package static let clientsRefused = ConditionKind(
        "clients-refused", .warning, "The broker that Covey has set up refuses the login or a message of a client.",
        remedy: "enter the user and password of sudo covey init --sensors")
    package static let oldLoginValid = ConditionKind(
        "old-login-valid", .warning, "Sensors have a new login, and the old one is still valid.",
        remedy: "once all sensors have the new login, run sudo covey site password sensor --end-old")
    package static let brokerRepaired = ConditionKind(
        "broker-repaired", .warning,
        "A damaged file of mosquitto or keepalived was set aside. "
            + "If it was the database, retained and queued messages are lost.",
        remedy: "restart bridges such as zigbee2mqtt, so that they announce their devices again")
    package static let siteSetupNeeded = ConditionKind(
        "site-setup-needed", .degraded, "mosquitto and keepalived are not set up for the site's present settings.",
        remedy: "run sudo covey init --address")
    package static let siteAddressUnheld = ConditionKind(
        "site-address-unheld", .degraded, "No gateway has the site's virtual IP, so sensors reach no broker.",
        remedy: "run sudo covey doctor on each board")
    package static let siteAddressDoubled = ConditionKind(
        "site-address-doubled", .degraded, "Several gateways have the site's virtual IP.",
        remedy:
            "run sudo systemctl restart keepalived on them; if the network drops multicast, set unicast_peers in [site]"
    )
    package static let siteAddressUnguarded = ConditionKind(
        "site-address-unguarded", .degraded,
        "This board cannot take the site's virtual IP: keepalived does not run, or the address is not in its network.",
        remedy: "run sudo systemctl restart keepalived")
    package static let siteVersionSetAside = ConditionKind(
        "site-version-set-aside", .warning,
        "Two site files were applied while gateways were separated, and only one of them is in use.",
        remedy: "compare them with covey site show VERSION, and apply the right one")
    package static let inputAmbiguous = ConditionKind(
        "input-ambiguous", .warning, "An input of a derived series exists on several boards, so there is no result.",
        remedy: "give the devices of these boards different ids")
    package static let relayNotFollowing = ConditionKind(
        "relay-not-following", .degraded, "A relay has not confirmed its wanted state for 30 s.",
        remedy: "check the device and its connection: the state is sent again until it follows")
    package static let relayConflict = ConditionKind(
        "relay-conflict", .degraded,
        "Rules, gateways or other programs want different states of a relay. The safe one wins.",
        remedy: "covey relays shows who wants what; covey override decides for a time")
    package static let relayOverridden = ConditionKind(
        "relay-overridden", .warning, "A manual override holds a relay on or off, regardless of its rules.",
        remedy: "it ends by itself, or with covey override DEVICE --undo")
    package static let relayBlocked = ConditionKind(
        "relay-blocked", .warning, "A relay is wanted on, but its `requires`, its `proof` or a trip keeps it off.",
        remedy: "covey relays shows the protection and its values")
    package static let relayUnproven = ConditionKind(
        "relay-unproven", .degraded,
        "A relay was switched off because its `proof` failed, and the proof has not succeeded since.",
        remedy: "check the equipment and the sensor; covey override DEVICE reset permits a start at once")
    package static let relayTripped = ConditionKind(
        "relay-tripped", .degraded,
        "The protection of a relay's own device has switched it off. After an overload, it has not run for 2 min since.",
        remedy: "check the load and its wiring; covey override DEVICE reset permits a start at once")
    package static let relayLockedOut = ConditionKind(
        "relay-locked-out", .degraded, "A relay was overloaded three times, and stays off until a person resets it.",
        remedy: "repair the load, and then run covey override DEVICE reset")
    package static let requirementUnknown = ConditionKind(
        "requirement-unknown", .degraded,
        "A relay stays off, because a comparison in its `requires` has no current value.",
        remedy: "check the sensor, the name of its series, and `max_age` of the relay")
    package static let protectionMissing = ConditionKind(
        "protection-missing", .degraded, "Another gateway can switch a relay, and does not know its protections.",
        remedy: "give that gateway the same [[device]] and [[control]]")
    package static let alarmUnable = ConditionKind(
        "alarm-unable", .degraded,
        "An alarm lacks the value of its `when` or a limit in a bucket, or its sensor is offline or sends no usable value.",
        remedy: "check the sensor, or the key in the bucket")
    package static let alarmWithoutNotifier = ConditionKind(
        "alarm-without-notifier", .warning, "There are notifiers, but an alarm reaches none of them.",
        remedy: "name one in `notify` of the [[alarm]], or write notify = []")
    package static let nameMissing = ConditionKind(
        "name-missing", .warning,
        "An entry names a notifier, broker or bucket that neither file has. An entry without its broker does not run.",
        remedy: "correct the name, or add that entry again")
    package static let inputMissing = ConditionKind(
        "input-missing", .degraded,
        "A mean, minimum or maximum lacks some of its inputs, or they differ in their units.",
        remedy: "check the sensors: the result rests on the others meanwhile")
    package static let controlUnable = ConditionKind(
        "control-unable", .degraded, "A control lacks its sensor, its limits or the time, and keeps the safe state.",
        remedy: "check the sensor, the keys in the bucket, or the clock")
    package static let controlOverrun = ConditionKind(
        "control-overrun", .degraded, "A control has not reached its limit within `max_on`.",
        remedy: "check the equipment and the sensor: the control tries again after its rest")
    package static let clocksDisagree = ConditionKind(
        "clocks-disagree", .degraded,
        "Two gateways of the site trust their clocks, which differ by more than a minute.",
        remedy:
            "check the time service and the hardware clock of both boards: schedules follow the one that switches the relay"
    )
    package static let alarmSilenced = ConditionKind(
        "alarm-silenced", .warning, "Notifications of some alarms are held back.",
        remedy: "it ends by itself, or with covey alarms silence PATTERN --undo")
    package static let alarmActive = ConditionKind(
        "alarm-active", .warning, "An alarm of this or another gateway is active.",
        remedy: "check the equipment that it names: the alarm ends when the value is normal again")
    package static let peerNotDurable = ConditionKind(
        "peer-not-durable", .warning, "Another gateway keeps its readings only in memory.",
        remedy: "check the card: it may be full, read-only or worn out")
    package static let ringDamaged = ConditionKind(
        "ring-damaged", .warning, "The ring has readings or segments that cannot be read.",
        remedy: "run covey ring repair, and plan to replace the card")
    package static let sharingDoubtful = ConditionKind(
        "sharing-doubtful", .warning, "Messages of a shared broker may be stored twice or late.",
        remedy: "compare the [[broker]] and the version of the gateways")
    package static let deviceStale = ConditionKind(
        "device-stale", .warning, "A device has been silent for longer than `expected_interval`.",
        remedy: "check the power and the connection of the sensor")
    package static let deviceRejected = ConditionKind(
        "device-rejected", .warning, "All messages of a device so far were rejected.",
        remedy:
            "remove the cause that is named, or compare decoder and paths of its [[device]] with what the sensor sends")
    package static let deviceEmpty = ConditionKind(
        "device-empty", .warning, "A device has sent three or more messages, and none had a value.",
        remedy: "check the sensor for null values, and the keys that its [[device]] or its announcement names")
    package static let sendersMixed = ConditionKind(
        "senders-mixed", .warning, "The values of several senders or topics are stored in one series.",
        remedy: "tell them apart in the [[device]], and reload; covey devices --watch shows the messages")
    package static let pathAmbiguous = ConditionKind(
        "path-ambiguous", .warning,
        "A number in `paths` may mean two elements of a list, or a name in `columns` two columns.",
        remedy:
            "write the element as in probes.id=1.t, its position as in probes.#1.t, or the header's names in `columns`, and reload"
    )
    package static let valuesRejected = ConditionKind(
        "values-rejected", .warning, "Some messages or values were rejected recently.",
        remedy: "covey devices shows the last error of each device")
    package static let rateExceeded = ConditionKind(
        "rate-exceeded", .warning, "Readings were dropped recently, as a device exceeds its `max_rate`.",
        remedy: "make the device send less, or raise its max_rate")
    package static let entityUnreadable = ConditionKind(
        "entity-unreadable", .warning, "An announced entity cannot be read.",
        remedy: "correct the announcement, or give the entity a [[device]] of its own")
    package static let matchesNothing = ConditionKind(
        "matches-nothing", .warning,
        "An alarm, derived input, rule, path, unit, filter or command names something that the gateway has not seen.",
        remedy: "compare the name with covey latest; if it is right, this ends with its first reading")
    package static let configurationDiffers = ConditionKind(
        "configuration-differs", .warning,
        "Gateways differ in an alarm, derived series or device, so results depend on which of them stores a reading; or they cannot be compared.",
        remedy: "make it the same on both gateways")
    package static let storedTwice = ConditionKind(
        "stored-twice", .warning,
        "Two entries store one value, because a rule or an upload uses the series of the less specific one. It is reported once, for a day.",
        remedy:
            "give the rule or upload the other series; if an alarm's pattern matches both, add the repeating series to its except, or run covey devices retire"
    )
    package static let polledTwice = ConditionKind(
        "polled-twice", .warning,
        "Several gateways poll one value of a device, so its readings, alarms and totals exist several times.",
        remedy: "keep the [[device]] on one gateway, or move it to a site file")
    package static let inputUnusable = ConditionKind(
        "input-unusable", .warning,
        "An alarm with a limit, or a derived series, gets strings instead of numbers; a sum gets different quantities; or a boolean never crosses a limit.",
        remedy: "in the rules of the device, give the metric a `map` for words, or a `unit` for digits")
    package static let retiredInUse = ConditionKind(
        "retired-in-use", .warning, "A relay depends on a retired device, whose other alarms have ended.",
        remedy: "give the rule another device, or run covey devices retire DEVICE --undo")
    package static let adjustmentIgnored = ConditionKind(
        "adjustment-ignored", .degraded, "A change from the web UI no longer passes the checks of the configuration.",
        remedy: "adjust the rule again or undo the change, in the web UI or with covey site undo")
    package static let notificationsLost = ConditionKind(
        "notifications-lost", .degraded,
        "Notifications were discarded recently, or too many devices have failed to notify each.",
        remedy: "check the service, and its [[notify]] in the configuration")
    package static let eventsSkipped = ConditionKind(
        "events-skipped", .warning,
        "Booleans or strings came faster than a broker took them recently, so its subscribers have missed some.",
        remedy: "check the link to the broker, or give the busiest series a deadband or min_interval")
    package static let rulesOverrun = ConditionKind(
        "rules-overrun", .warning, "Readings came too fast for the alarms recently, and were not checked.",
        remedy: "send less, or thin the series out with rules")

    package static let all: [ConditionKind] = [
        diskNotWritable, dataInOverlay, diskHung, segmentRetired, saveFailing, dataLost, backupFailed, gatewayCrashing,
        statisticsFailing,
        brokerUnavailable, subscriptionRefused, bridgeOffline,
        brokerSilent,
        messagesDoubled, messagesLost, deviceUnreadable, loopFailed, probeMissing, sinkUnavailable, backlogGrowing,
        uploadBudgetLow,
        uploadNotBegun, topicsCollide, readingsRefused,
        readingsEvicted,
        readingsDamaged,
        readingsDropped, leavingCluster, linkDown, mdnsFailing, protocolMismatch, certificateExpiring,
        keyRotationStalled, peerMissing, copiesMissing, bucketImpaired, bucketSingleVoter, commandsUnavailable,
        nameAmbiguous,
        notifierFailing, notifierBudgetUsed, alarmLimit, deviceLimit, partQuarantined, configurationRefused,
        restartNeeded,
        ledgerUnbalanced,
        siteFileRefused, siteSetupNeeded, siteAddressUnheld, siteAddressDoubled, siteAddressUnguarded,
        siteVersionSetAside, siteFileWithdrawn, fileUnshared, siteAddressBypassed, clientsRefused, oldLoginValid,
        brokerRepaired,
        inputAmbiguous, relayNotFollowing, relayConflict, relayOverridden, relayBlocked, relayUnproven, relayTripped,
        relayLockedOut,
        requirementUnknown, protectionMissing, alarmUnable, inputMissing, controlUnable, controlOverrun,
        clocksDisagree, alarmSilenced, alarmWithoutNotifier, nameMissing,
        alarmActive, peerNotDurable, ringDamaged, fileRepaired, sharingDoubtful, deviceStale, deviceRejected,
        deviceEmpty, probeReplaced, sendersMixed, pathAmbiguous, valuesRejected,
        rateExceeded, entityUnreadable, matchesNothing, configurationDiffers, polledTwice, inputUnusable, retiredInUse,
        storedTwice, gatewayCrashed, messageSetAside,
        adjustmentIgnored, notificationsLost, eventsSkipped, rulesOverrun, stampsUnverified, notifierUnconfirmed,
    ]
}

// A condition that people are notified of is a *fault*.
extension ConditionKind {
    package enum FaultScope: Sendable {
        /// All gateways that have it mean the same.
        case site
        case gateway
        /// It passes to the next gateway that switches the relay.
        case relay
    }

    /// Whose fault a condition of this kind is; `nil` if people are not notified of it.
    package var faultScope: FaultScope? { Self.faultScopes[code] }

    /// The kinds of faults, by their codes.
    package static let faultScopes: [String: FaultScope] = {
        let lists: KeyValuePairs<FaultScope, [ConditionKind]> = [
            .site: [
                peerMissing, sinkUnavailable, brokerUnavailable, siteAddressUnheld, notifierFailing, deviceUnreadable,
                alarmUnable, inputMissing, messageSetAside, backlogGrowing, certificateExpiring, notifierBudgetUsed,
                loopFailed, messagesLost, bridgeOffline, subscriptionRefused, probeMissing, probeReplaced,
                protocolMismatch, storedTwice,
            ],
            .gateway: [
                readingsRefused, readingsEvicted, readingsDamaged, readingsDropped, diskNotWritable, diskHung,
                dataInOverlay, segmentRetired, saveFailing, dataLost, ringDamaged, partQuarantined, siteFileRefused,
                siteAddressUnguarded, clocksDisagree, protectionMissing, gatewayCrashing, siteSetupNeeded,
                uploadBudgetLow, configurationRefused, notificationsLost, deviceLimit, alarmLimit, backupFailed,
            ],
            .relay: [
                relayNotFollowing, relayConflict, controlUnable, controlOverrun, relayUnproven, requirementUnknown,
                relayTripped, relayLockedOut,
            ],
        ]
        return Dictionary(uniqueKeysWithValues: lists.flatMap { scope, kinds in kinds.map { ($0.code, scope) } })
    }()
}
