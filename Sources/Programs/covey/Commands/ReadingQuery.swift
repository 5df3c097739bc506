import APIDocuments
import Console
import HTTPAPI
import APIClient
import Model
import Statistics

/// Reads the requested readings from any source and passes them on as they arrive.
struct ReadingQuery {
    let request: QueryRequest
    /// `nil` if the readings themselves are wanted.
    var windows: WindowQuery?
    /// `true` if an empty result is reported in words.
    let isForPerson: Bool

    func run(
        _ open: () throws -> any ReadingSource, _ consumer: some ReadingConsumer, _ now: UnixTime
    ) throws {
        var consumer = consumer
        defer { Progress.end() }
        do {
            let source = try open()
            try read(from: source, asCSV: consumer.copiesCSV, begin: { try consumer.begin() }) { line in
                try consumer.consume(line)
                Progress.update { source.progress(consumer, request, now: now) }
            }
            Progress.end()
            try consumer.end()
            if consumer.count == 0, consumer.notes.failure == nil {
                try reportNoMatch(source, isWhole: !consumer.notes.wasNoted)
            }
        } catch let failure as Failure {
            Progress.end()
            // Readings that arrived before the failure stay valid: the JSON array is closed, then the failure is
            // reported.
            try consumer.end()
            throw consumer.notes.failure ?? failure
        }
        if let failure = consumer.notes.failure { throw failure }
    }

    private func read(
        from source: any ReadingSource, asCSV: Bool, begin: () throws -> Void,
        _ line: (ArraySlice<UInt8>) throws -> Void
    ) throws {
        guard request.windows == nil, let times = windows?.times(withContext: LocalWindows.context) else {
            return try source.read(request, asCSV: asCSV, begin: begin, line)
        }
        let readings = QueryRequest(
            globs: request.globs, since: request.since == nil ? nil : times.lowerBound,
            until: request.until == nil ? nil : times.upperBound, gateways: request.gateways)
        try source.read(readings, asCSV: false, begin: begin, line)
    }

    /// Reports an empty result. It is an error only if the request could not match anything, else a valid answer.
    ///
    /// - Parameter isWhole: `true` if all gateways that may have readings were asked.
    private func reportNoMatch(_ source: any ReadingSource, isWhole: Bool) throws {
        let globs = request.globs.map(\.pattern)
        let complaints = try source.names().messagesForUnmatched(about: globs)
        // This gateway does not know the names of devices that only other gateways have. A name is certainly wrong only
        // if they were searched, too, over all of time.
        let isAlone = try source.isAlone()
        let isCertain = isAlone || (isWhole && request.since == nil && request.until == nil)
        if isCertain, !complaints.isEmpty, complaints.count == globs.count {
            throw Failure(.usage, complaints.joined(separator: "; "))
        }
        if isAlone, let until = request.until, let oldest = try source.oldest(), until <= oldest {
            throw Failure(
                .usage,
                "--until (\(LocalTime(until).full)) is before the oldest reading held (\(LocalTime(oldest).full))")
        }
        if isForPerson {
            printMessage(request.since == nil && request.until == nil ? "no readings" : "no readings in that time")
        }
        complaints.forEach(printMessage)
    }
}

/// The source of a query's readings: a daemon, or the ring file of a stopped gateway.
protocol ReadingSource {
    /// Calls `begin` once there is an answer, then `line` with the JSON of each reading, oldest first, and of each note
    /// about the stream.
    ///
    /// - Parameter asCSV: `true` if any line may be a row of ``QueryCSV`` instead.
    func read(
        _ request: QueryRequest, asCSV: Bool, begin: () throws -> Void, _ line: (ArraySlice<UInt8>) throws -> Void)
        throws
    /// Devices and series that may be queried.
    func names() throws -> KnownNames
    /// `true` if there are no other gateways that may have readings.
    func isAlone() throws -> Bool
    /// The time of the oldest reading held; `nil` if there is none or it is unknown.
    func oldest() throws -> UnixTime?
    /// The progress of a query, in words.
    func progress(_ printer: any ReadingConsumer, _ request: QueryRequest, now: UnixTime) -> String
}

extension DaemonClient: ReadingSource {
    func read(
        _ request: QueryRequest, asCSV: Bool, begin: () throws -> Void, _ line: (ArraySlice<UInt8>) throws -> Void
    ) throws {
        Progress.begin("waiting for the gateway")
        let (name, value) = QueryCSV.requestField
        try lines(request.target, fields: [(name, asCSV ? value : nil)], begin: begin, line: line)
    }

    func names() throws -> KnownNames { try KnownNames(self) }

    func isAlone() throws -> Bool { try peers().isEmpty }

    func oldest() throws -> UnixTime? { try status().ring.oldest }

    func progress(_ printer: any ReadingConsumer, _ request: QueryRequest, now: UnixTime) -> String {
        var text = "\(grouped(printer.count)) readings"
        guard let reached = printer.reached else { return text }
        text += ", at \(LocalTime(reached).brief(now: now))"
        guard let since = request.since else { return text }
        let span = (request.until ?? now).rawValue - since.rawValue
        let part = Double(reached.rawValue - since.rawValue) / Double(max(span, 1))
        return text + " (\(Int(min(max(part, 0), 1) * 100)) %)"
    }
}

extension QueryRequest {
    /// The request target that asks a daemon for this query.
    var target: String {
        var others: [(name: String, value: String)] = []
        if let since { others.append(("since", String(since.rawValue))) }
        if let until { others.append(("until", String(until.rawValue))) }
        if let limit { others.append(("limit", String(limit))) }
        others += gateways.map { ("gateway", $0) }
        if let windows, case .every(let length, let zone) = windows.division {
            let limits = [("above", windows.above), ("below", windows.below)].map { ($0, $1.map { "\($0)" }) }
            for case (let name, let value?) in [
                ("every", length), ("aggregate", windows.aggregates), ("time_zone", zone),
            ] + limits {
                others.append((name, value))
            }
        }
        return APIClient.target("/v1/query", globs: globs.map(\.pattern), others)
    }
}
