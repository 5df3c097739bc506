import Model

/// The limits of values, with their reasons.
enum Bounds {
    /// A configuration with 4096 devices has about 1 MiB. Larger files are not configurations.
    static let fileBytes = 4 * 1024 * 1024
    /// Number of reported faults: enough to correct a file in one pass, and few enough to read.
    static let faults = 200
    /// Number of syntax faults after which the rest of the file is not parsed.
    static let repairs = 16
    static let brokers = 32
    static let uploads = 32
    /// Names of brokers and uploads become part of topics, file names and table columns.
    static let nameBytes = 64
    /// `sun_path` of a Unix socket has 108 bytes, including the final zero.
    static let socketPathBytes = 107
    /// At least eight segments. With fewer there is no space to merge and to evict whole segments.
    static let ringSize = ByteCount.mebibytes(32)...ByteCount.mebibytes(1 << 20)
    static let segmentBytes: Int64 = 4 << 20
    /// Losing more than a minute of readings would not count as durable.
    static let commitWindow = Duration.zero...Duration.seconds(60)
    static let acks: ClosedRange<Int64> = 1...16
    static let cardEndurance = ByteCount(1_000_000_000)...ByteCount(100_000_000_000_000_000)
    /// At least a second, or a small board would do nothing else.
    static let scrubInterval = Duration.seconds(1)...Duration.seconds(365 * 86_400)
    static let keep = Duration.seconds(1)...Duration.seconds(3650 * 86_400)
    /// Windows below a second save little space, and above a day they keep little information.
    static let downsampleWindow = Duration.seconds(1)...Duration.seconds(86_400)
    static let clockWait = Duration.zero...Duration.seconds(24 * 3600)
    /// MQTT encodes seconds in 16 bits. Below 5 s, short delays would cause disconnects.
    static let keepAlive = Duration.seconds(5)...Duration.seconds(18 * 3600)
    /// MQTT encodes seconds in 32 bits. A session of less than a minute would not survive a restart.
    static let sessionExpiry = Duration.seconds(60)...Duration.seconds(365 * 86_400)
    /// A commit contains up to half of this number of messages. Below 10, almost every message would need its own sync.
    static let receiveMaximum: ClosedRange<Int64> = 10...65_535
    static let silentAlarm = Duration.seconds(1)...Duration.seconds(365 * 86_400)
    static let expectedInterval = Duration.milliseconds(10)...Duration.seconds(365 * 86_400)
    static let priority: ClosedRange<Int64> = 0...9
    /// From one reading per day to more than a board can process.
    static let ratePerSecond = (1.0 / 86_401)...1_000_000
    static let line: ClosedRange<Int64> = 0...1023
    /// The kernel encodes the debounce period in 32 bits of microseconds. No contact bounces this long.
    static let debounce = Duration.zero...Duration.seconds(10)
    static let interval = Duration.milliseconds(10)...Duration.seconds(86_400)
    static let simulatedInterval = Duration.milliseconds(1)...Duration.seconds(86_400)
    static let period = Duration.milliseconds(10)...Duration.seconds(365 * 86_400)
    static let amount = -1e12...1e12
    /// Arguments, addresses, servers or patterns in one array.
    static let listed = 256
    /// Alarms, and as many derived series. Each new series is matched against all of them.
    static let rules = 256
    /// Each has a queue.
    static let notifiers = 16
    /// A device that does not answer keeps its bus for this time.
    static let modbusTimeout = Duration.milliseconds(10)...Duration.seconds(10)
    static let linger = Duration.zero...Duration.seconds(600)
    static let timeout = Duration.milliseconds(100)...Duration.seconds(600)
    static let chunksInFlight: ClosedRange<Int64> = 1...Int64(Limits.chunksInFlight)
    static let rotateAt = ByteCount.kibibytes(64)...ByteCount.mebibytes(1 << 20)
    static let headers = 32
    static let seeds = 64
    /// Number of topics per device.
    static let topics = 64
    /// Number of payload members that together name a device.
    static let nameParts = 4
    static let paths = Limits.readingsPerMessage
    /// Each bucket on disk has a file and a thread.
    static let buckets = 32
    /// As many as a bucket may have later.
    static let voters = 7
    /// The claims of all of them fit one bucket.
    static let commandDevices = 100
    static let verbs = 32
    static let channel: ClosedRange<Int64> = 0...255
    static let commandTimeout = Duration.milliseconds(100)...Duration.seconds(600)
    static let minimumTime = Duration.zero...Duration.seconds(86_400)
}

/// The default values, with their reasons.
enum Defaults {
    static let dataDirectory = "/var/lib/covey"
    static let socket = "/run/covey/covey.sock"
    /// Enough for several days of a house's readings, and a small part of the smallest card.
    static let ringSize = ByteCount.mebibytes(1024)
    /// Most sources can lose one second of readings, and it reduces the wear of flash.
    static let commitWindow = Duration.seconds(1)
    /// A useful resolution after an outage of several days.
    static let downsampleWindow = Duration.seconds(600)
    /// NTP usually answers within seconds after the network is up, or not for a long time.
    static let clockWait = Duration.seconds(30)
    /// Often enough to find damaged data while peers still have copies. Reading 1 GiB in a week is 2 KB/s.
    static let scrubInterval = Duration.seconds(7 * 86_400)
    static let keepAlive = Duration.seconds(60)
    /// A gateway that returns within a week still gets the messages that the broker has queued.
    static let sessionExpiry = Duration.seconds(7 * 86_400)
    /// Up to half of it is committed at once: 2048 messages, even with a long commit window.
    static let receiveMaximum = 4096
    static let silentAlarm = Duration.seconds(600)
    static let priority = 5
    static let chip = "gpiochip0"
    static let interval = Duration.seconds(10)
    static let simulatedInterval = Duration.seconds(1)
    static let period = Duration.seconds(60)
    static let linger = Duration.seconds(1)
    static let timeout = Duration.seconds(30)
    static let rotateAt = ByteCount.mebibytes(64)
    static let clusterPort = 8472
}
