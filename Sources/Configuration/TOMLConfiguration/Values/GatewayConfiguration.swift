package import Model

/// All settings of a configuration file, with defaults filled in. These are plain values, so two configurations can be
/// compared and their difference applied.
package struct GatewayConfiguration: Hashable, Sendable {
    package var gateway: IdentityConfiguration
    package var api: APIConfiguration
    package var storage: StorageConfiguration
    /// In the order of the file; names are distinct.
    package var brokers: [BrokerConfiguration]
    /// In the order of the file; ids are distinct.
    package var devices: [DeviceConfiguration]
    /// `nil` if there is no `[cluster]`.
    package var cluster: ClusterConfiguration?
    /// In the order of the file; names are distinct.
    package var uploads: [UploadConfiguration]
    package var log: LogConfiguration
    /// In the order of the file; names are distinct.
    package var buckets: [StateConfiguration]
    package var monitoring = MonitoringConfiguration()
    /// Notes that are not faults, in the order of the file.
    package var notes: [Fault] = []
}

/// `[gateway]`.
package struct IdentityConfiguration: Hashable, Sendable {
    /// One topic level. The default is the machine's host name.
    package var name: String
    /// Absolute.
    package var dataDirectory: String
    /// Set this to keep a gateway's identity on a re-flashed board. With `nil`, the gateway uses the id in the data
    /// directory, or creates one.
    package var node: NodeID?
    package var clock: ClockTrust

    /// When the wall clock is trusted. Raw values are the words of the configuration.
    package enum ClockTrust: String, Hashable, Sendable, CaseIterable {
        /// Trust it if the kernel reports it as synchronized, or if a hardware clock gives a plausible year.
        case auto
        /// Always trust it, because other programs set the clock.
        case always
        /// Trust it only if the kernel reports it as synchronized.
        case ntp
    }
}

/// `[api]`.
package struct APIConfiguration: Hashable, Sendable {
    /// Absolute path of the Unix socket, at most 107 bytes.
    package var socket: String
    /// Additional address for HTTP; `nil` for only the socket.
    package var listen: HostPort?
    /// Absolute paths. Outside the loopback there are a token, a certificate and its key.
    package var readTokenFile: String?
    package var controlTokenFile: String?
    package var certFile: String?
    package var keyFile: String?
}

/// `[storage]`.
package struct StorageConfiguration: Hashable, Sendable {
    /// A whole number of segments of 4 MiB, at least 8.
    package var ringSize: ByteCount
    /// How long a reading may wait for its sync, unless its device has another setting. With zero it is synced at once.
    package var commitWindow: Duration
    /// How many gateways must store a reading before it is acknowledged.
    package var acks: Int
    package var whenFull: WhenFull
    /// With ``WhenFull/downsample``: the window whose readings are replaced by min, max, mean and count.
    package var downsampleWindow: Duration
    /// How long readings wait for a trusted clock before they are uploaded as `clock-unsynced`.
    package var clockWait: Duration
    /// Maximum age of readings that all required sinks have accepted. With `nil` they are kept until their space is
    /// needed.
    package var keep: Duration?
    /// Within this time, the whole ring is read once to detect damaged data. Zero turns this off.
    package var scrubInterval: Duration
    /// Total amount of data that may be written to the card, according to its manufacturer; `nil` if unknown.
    package var cardEndurance: ByteCount?

    /// The policy when readings that are not yet uploaded fill the ring. Raw values are the words of the configuration.
    package enum WhenFull: String, Hashable, Sendable, CaseIterable {
        case dropOldest = "drop-oldest"
        case rejectNew = "reject-new"
        case downsample
    }
}

/// `[cluster]`.
package struct ClusterConfiguration: Hashable, Sendable {
    package var listen: HostPort
    /// The address at which peers reach this gateway; `nil` if it is the address it listens on.
    package var advertise: HostPort?
    package var seeds: [HostPort]
    /// `true` to find gateways in the same network without seeds.
    package var mdns = false
    /// Absolute path. `nil` is allowed only with a loopback address, which others cannot reach.
    package var keyFile: String?
    /// `nil` if each gateway creates its own certificate from the key.
    package var certificates: Certificates?
    package var replicas: Replicas

    /// Absolute paths of PEM files.
    package struct Certificates: Hashable, Sendable {
        package var caFile: String
        package var certFile: String
        package var keyFile: String
    }

    package enum Replicas: Hashable, Sendable {
        case all
        /// 1 to 64 gateways store each log.
        case count(Int)
    }
}

/// `[log]`.
package struct LogConfiguration: Hashable, Sendable {
    package var level: Level

    /// From the most to the least verbose. Raw values are the words of the configuration.
    package enum Level: String, Hashable, Sendable, CaseIterable {
        case trace
        case debug
        case info
        case notice
        case warning
        case error
    }
}

/// A host and a TCP or UDP port, as in `127.0.0.1:8470` or `[::1]:8470`.
package struct HostPort: Hashable, Sendable {
    /// A name or an address, IPv6 without its brackets.
    package var host: String
    /// 1 to 65535.
    package var port: Int

    package init(host: String, port: Int) {
        self.host = host
        self.port = port
    }

    /// `true` if only this machine can reach the address, judged by its text.
    package var isLoopback: Bool { host == "localhost" || host == "::1" || host.hasPrefix("127.") }
}

extension HostPort: CustomStringConvertible {
    package var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}

/// A limit for events per second.
package struct Rate: Hashable, Sendable {
    /// Above zero.
    package var perSecond: Double

    package init(perSecond: Double) {
        self.perSecond = perSecond
    }
}
