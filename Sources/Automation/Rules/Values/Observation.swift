package import Model

/// What the rules get from this gateway's devices.
package enum RuleInput: Sendable {
    case stored(Reading)
    /// A value within the `deadband` has arrived. The reading has the stored value, and the time of that arrival.
    /// `actual` is the value that has arrived; `nil` stands for the stored one.
    case unchanged(Reading, actual: Value? = nil)
    /// A GPIO line was read, and still has the stored value, or the `actual` one within its `deadband`.
    case lineRead(Reading, actual: Value? = nil)
    /// The device has sent a message. `holds` gets a metric and its value, and says whether that is sent only on
    /// change.
    case heard(DeviceID, Timestamp, holds: @Sendable (String, Value) -> Bool)
    /// A device with an `expected_interval` has sent a value so long ago, which need not have been stored.
    case active(DeviceID, age: Duration)
    /// A change of this metric may have been lost until then, or of any if it is `nil`.
    case missedChange(DeviceID, metric: String?, Timestamp)
    /// A broker retains the value of this reading.
    case retained(Reading)
    /// A broker retains this value, which differs from the newest reading and may be later.
    case retainedChange(Reading)
    case ended(ValueEnd)
    /// A value of this metric was rejected, or all values of the device if it is `nil`.
    case rejected(DeviceID, metric: String?, Timestamp)
    /// The device has gone offline, and that is guessed to be its first sleep.
    case mayBeAsleep(DeviceID, Timestamp)
    /// Several polls of the device in a row have failed.
    case unreachable(DeviceID, Timestamp)
    /// The device has said that it is online.
    case online(DeviceID, Timestamp)
    /// The device is gone under this name.
    case withdrawn(DeviceID, Timestamp)
    /// A bridge has stopped or started. It concerns the series of the device that are behind one.
    case bridge(DeviceID, isOnline: Bool, Timestamp)
    /// This gateway has connected to the broker of the device again, and no peer has listened meanwhile.
    case reconnected(DeviceID, Timestamp)
    /// The broker has run since then, and has kept all messages of the device.
    case kept(DeviceID, since: Timestamp)
    /// One of ``RuleEngine/quietDevices`` was known to work at this time.
    case signOfLife(SiteSeries, UnixTime)
}

/// What is known of a series at one time.
struct Observation: Sendable {
    /// Raw values are part of the format of messages.
    enum Kind: UInt8, Sendable {
        /// The source has sent the value.
        case sent
        /// A GPIO line still has the value. That does not count against `silent`, which people use for missing pulses.
        case held
        /// The value may be old: it comes from a broker's queue, or from before this process started. Controls do not
        /// use it.
        case undated
        /// The series has no value from now on.
        case ended
        /// The source has sent a value within the `deadband` of this one, or sends only changes and has sent other
        /// values.
        case repeated

        /// `true` if it only extends the life of a value.
        var isConfirmation: Bool { self == .held || self == .repeated }
    }

    enum Origin: Sendable {
        case thisGateway
        case peer
        /// The ring had it when this process started.
        case ring
    }

    var source: SiteSeries
    let value: Value
    /// The time at which the value held, since the boot of this board.
    var time: Duration
    var kind = Kind.sent
    var origin = Origin.thisGateway
    /// `true` for a value of the ring or of a broker's queue whose time is on a clock that still holds.
    var hasKnownAge = false
    /// The number that the sensor has sent, if only the `deadband` has kept it from replacing ``value``.
    var actual: Double?

    var series: Series { source.series }
    /// The value; `nil` after its end.
    var unendedValue: Value? { kind == .ended ? nil : value }
    /// The value that limits are compared with; `nil` after its end. Windows and derived series use the stored one.
    var comparedValue: Value? { kind == .ended ? nil : actual.map(Value.number) ?? value }
    /// `false` after its end, and for a text that is no state.
    var isUsable: Bool { unendedValue?.number(comparedWith: []) != nil }
    /// The news that this undated value has held at its time.
    var dated: Observation { Observation(source: source, value: value, time: time + .milliseconds(1), kind: .repeated) }
    /// The value as a number; `nil` for a text, and after its end.
    var number: Double? { unendedValue?.asNumber }
}

/// The newest readings in this gateway's ring, of its own log and of its copies.
package struct RingSnapshot: Sendable {
    package struct Entry: Hashable, Sendable {
        var source: SiteSeries
        let value: Value
        let quality: Quality
        let time: UnixTime
        /// `true` if the board has not rebooted since, so that even a clock without the time gives its age.
        package var isOfThisBoot = false
        /// `true` if its source has ended the value since, as by a last will.
        package var hasEnded: Bool = false
        /// `true` for a peer's reading of a device that is the site's, or may be. After a restore, a peer has not yet
        /// said which devices are its own, so ``source`` names its board for all of them.
        package var mayBeOfSite: Bool = false

        package init(_ source: SiteSeries, _ value: Value, quality: Quality, time: UnixTime) {
            self.source = source
            self.value = value
            self.quality = quality
            self.time = time
        }
    }

    /// The newest of each series and gateway.
    package var latest: [Entry] = []
    /// The metrics of the alarms that are active by this gateway's log.
    package var ownAlarms: Set<String> = []

    package init() {}
}

extension Timestamp {
    /// The clock of all rules.
    var sinceBoot: Duration { .microseconds(uptime.rawValue) }

    /// Converts a wall time to the clock of the rules. The result is never in the future, whatever another gateway's
    /// clock says.
    func sinceBoot(at time: UnixTime) -> Duration {
        sinceBoot - .milliseconds(min(max(0, wall.rawValue &- time.rawValue), 1 << 38))
    }
}

extension Reading {
    /// A stale reading has the time of its arrival, although its device may have said how old it is. A clock that is
    /// off by more than a year was never set.
    var measuredAt: Duration {
        guard quality == .stale, timestamp.isTrusted, let deviceTime,
            timestamp.wall.rawValue &- deviceTime.rawValue < 365 * 86_400_000
        else { return arrival.sinceBoot }
        return timestamp.sinceBoot(at: deviceTime)
    }
}

extension Observation {
    /// Makes the news that the stored value of a reading still holds, or one within its `deadband`.
    init(confirming reading: Reading, actual: Value?, of source: SiteSeries, as kind: Kind) {
        self.init(source: source, value: reading.value, time: reading.timestamp.sinceBoot, kind: kind)
        if case .number(let number) = actual, actual != value { self.actual = number }
    }
}

extension Observation.Kind {
    init(_ quality: Quality) {
        self =
            switch quality {
            case .bad: .ended
            case .stale: .undated
            case .good, .clockUnsynced, .edgesMissed: .sent
            }
    }
}
