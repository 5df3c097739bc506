import Environment
import Model

/// The connection attempts of a link: the choice of address and MQTT version, and the delay between attempts. Belongs
/// to the link's thread.
struct Attempts {
    private let settings: BrokerSettings
    private var pacer: ReconnectPacer
    private var choice: ProtocolChoice
    private var random: SeededRandom
    /// Connections in a row that the broker accepted and soon closed without a reason.
    private var endedSoon = 0
    /// The IP addresses of the broker's host at the last attempt.
    private(set) var addresses: [String] = []
    /// One of them that was found in the ``LocalNetwork``. It is kept, as a pulled cable empties the ARP table.
    private var localAddress: String?

    /// A single one may be a coincidence or a restart of the broker.
    private static let endedSoonToDoubt = 2

    /// - Parameter lastVersion: The version of the link's last connection, in an earlier run.
    init(_ settings: BrokerSettings, seed: UInt64, lastVersion: MQTTVersion? = nil) {
        self.settings = settings
        pacer = ReconnectPacer(settings.reconnect)
        choice = ProtocolChoice(settings.version, lastVersion: lastVersion)
        random = SeededRandom(seed: seed)
    }

    /// Number of the next attempt since the last stable connection; from 1.
    var next: Int { pacer.failuresInRow + 1 }

    var isLocal: Bool { localAddress.map(addresses.contains) ?? false }

    /// Resolves the broker's address and opens the connection that `prepare` creates. Tries once more if the broker
    /// does not support the MQTT version.
    ///
    /// - Parameter resolved: Gets the IP addresses of the broker, before anything is sent there.
    mutating func connect(
        on thread: LinkThread, resolved: ([String]) -> Void = { _ in },
        prepare: (MQTTVersion) throws(LinkEnd) -> Connection
    ) throws(LinkEnd) {
        let deadline = monotonicNow().advanced(by: settings.reconnect.connectTimeout)
        let resolver = Resolver(thread: thread, settings: settings)
        let found = try resolver.resolve()
        addresses = found.map(\.text)
        resolved(addresses)
        let target = try resolver.target(among: found, deadline: deadline)
        var connection: Connection
        do {
            connection = try prepare(choice.next)
            try connection.open(target, on: thread, deadline: deadline)
        } catch {
            guard case .failure(let failure) = error, choice.failed(failure) else { throw error }
            connection = try prepare(choice.next)
            try connection.open(target, on: thread, deadline: deadline)
        }
        choice.connected()
        locateBroker(roundTrip: connection.roundTrip)
        if isLocal { connection.probeOften() }
    }

    private mutating func locateBroker(roundTrip: Duration?) {
        guard settings.reconnect.localCap != nil, !isLocal else { return }
        localAddress = addresses.first {
            LocalNetwork.contains($0, roundTrip: roundTrip, neighbours: LocalNetwork.neighbours)
                || LocalNetwork.isOwn($0)
        }
    }

    /// Records an attempt that failed at `now`, or the end of a connection that began at `connectedAt`. Returns the
    /// failure to report and the delay before the next attempt.
    mutating func failed(
        _ failure: LinkFailure, at now: MonotonicInstant, connectedAt: MonotonicInstant?
    ) -> (failure: LinkFailure, delay: Duration) {
        locateBroker(roundTrip: nil)
        let lasted = connectedAt?.duration(to: now)
        let isSoon = lasted.map { $0 < settings.reconnect.stableAfter } ?? false
        endedSoon = failure.code == .lost && isSoon ? endedSoon + 1 : lasted == nil ? endedSoon : 0
        // Many brokers do not report that another client with the same id has replaced this one.
        let reported =
            isSoon && endedSoon >= Self.endedSoonToDoubt ? LinkFailure.takenOver(clientID: settings.clientID) : failure
        return (reported, pacer.failed(connectedFor: lasted, isLocal: isLocal, using: &random))
    }
}
