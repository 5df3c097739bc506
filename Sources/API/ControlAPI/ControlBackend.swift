package import APIDocuments
package import Model

/// The functions of the gateway that the control interface needs. It has no other dependency on the gateway, so that it
/// can be tested and reused alone.
///
/// Documents are complete JSON texts in UTF-8. Every call may throw a ``ControlError``, which the client receives as it
/// is; any other error becomes a 500 with its description. Calls come from many tasks at once and are cancelled when
/// their client disconnects. If a call takes longer than ``ControlLimits/answerTime``, the client gets a 503.
package protocol ControlBackend: Sendable {
    /// One object: `gateway`, `node`, `version`, `health`, `ledger`, `tree`, `ring`, `uploads`, `peers` and more.
    ///
    /// - Parameter isForOwner: `true` for a client of the Unix socket, who may see secrets.
    func status(isForOwner: Bool) async throws -> [UInt8]
    /// An array, one object per device.
    func devices() async throws -> [UInt8]
    /// An array, one object per upload.
    func uploads() async throws -> [UInt8]
    /// An array, one object per peer, without the gateway itself.
    func peers() async throws -> [UInt8]
    /// One object: the ring's segments, and every log that it holds with its ranges and gaps.
    func ring() async throws -> [UInt8]
    /// An array of readings: the newest of each series that a glob matches; no globs means all. If `history` is above
    /// 0, each reading also has a member `history` with at most that many values up to the newest, oldest first, flags
    /// as 0 and 1.
    func latest(_ globs: [Glob], history: Int) async throws -> [UInt8]
    /// Stored readings or their windows, oldest first.
    func query(_ request: QueryRequest) async throws -> LineStream
    /// Readings from now on, as they are stored. ``TailHub`` creates such streams.
    func tail(_ globs: [Glob]) async throws -> LineStream
    /// Live updates for the web page. ``EventFeed`` creates such streams.
    func events(after id: UInt64?, detail: EventFeed.Detail) throws(ControlError) -> LineStream
    func health() async throws -> HealthDocument
    /// Prometheus text, version 0.0.4.
    func metrics() async throws -> [UInt8]
    /// Starts an order. Returns one object with its result or progress.
    func perform(_ order: ControlCommand) async throws -> [UInt8]
    /// Shared state and device commands. They have time limits of their own. The call runs on the server's event loop:
    /// it must not block, and must end when it is cancelled.
    func respond(to request: ResourceRequest) async throws(ControlError) -> ResourceResponse
}

/// A request for stored readings.
package struct QueryRequest: Hashable, Sendable {
    /// A reading matches if one of the globs matches its series. No globs means all readings.
    package var globs: [Glob]
    /// Unix milliseconds, inclusive; `nil` for the oldest held.
    package var since: UnixTime?
    /// Unix milliseconds, exclusive; `nil` for the newest held.
    package let until: UnixTime?
    /// Maximum number of readings, 1 or more: the newest of those that match. `nil` for all.
    package let limit: Int?
    /// Names of gateways, or the starts of their node ids. Empty for all gateways.
    package let gateways: [String]
    package var windows: WindowRequest?

    package init(
        globs: [Glob] = [], since: UnixTime? = nil, until: UnixTime? = nil, limit: Int? = nil,
        gateways: [String] = [], windows: WindowRequest? = nil
    ) {
        self.globs = globs
        self.since = since
        self.until = until
        self.limit = limit
        self.gateways = gateways
        self.windows = windows
    }
}

/// A stream of JSON lines that its reader pulls. Chunks are produced on demand, so that a slow reader costs one chunk
/// of memory and not a queue.
///
/// Each chunk is one or more whole lines with their line feeds. A line is a reading, or a note about the stream:
/// `{"dropped":N}` at the place where a slow reader missed N readings, `{"note":TEXT}` for information about the
/// answer, and `{"error":TEXT,"hint":TEXT}` as the last line of an incomplete answer. Blank lines keep the connection
/// alive.
package struct LineStream: Sendable {
    private let pull: @Sendable () async throws -> [UInt8]?

    /// `pull` returns the next chunk, or `nil` at the end. It is called by one task at a time and never again after an
    /// error or the end.
    package init(pull: @escaping @Sendable () async throws -> [UInt8]?) {
        self.pull = pull
    }

    /// The next chunk; `nil` at the end.
    package func next() async throws -> [UInt8]? { try await pull() }
}
