import ConnectorKit
import HTTPClient
package import Model
package import Threads
package import Uploads

/// Writes readings to a table of PostgreSQL or TimescaleDB, which it creates if it is missing.
///
/// A batch goes the cheapest way that the server takes:
///
/// | way | when |
/// |---|---|
/// | `COPY` into the table | first |
/// | `COPY` into a staging table, and one `INSERT` of the new rows | the key refuses a repetition, or the table has row-level security |
/// | one `INSERT` for each row, in a block that collects their errors | the server refuses some row |
package actor PostgresSink: Sink {
    private static let fixedColumns = #"t, gateway, node, log, "offset", device, metric, unit, quality, value, text"#
    private static let key = #"node, log, "offset", t"#
    private static let uniqueViolation = "23505"
    private static let notSupported = "0A000"
    /// Bad data, a constraint, an index row that is too large, or an exception that a trigger raised.
    private static let rowErrors = ["22", "23", "54", "P0"]
    private static let notPermitted = "42501"
    /// `true` if over half of the connections that the server, the database or the user may have are in use.
    private static let crowdingQuery = """
        SELECT count(*) * 2 > current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
            OR count(*) FILTER (WHERE datname = current_database()) * 2
                > (SELECT nullif(datconnlimit, -1) FROM pg_database WHERE datname = current_database())
            OR count(*) FILTER (WHERE usename = session_user) * 2
                > (SELECT nullif(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user)
        FROM pg_stat_activity WHERE datname IS NOT NULL
        """
    /// At a crowded server, a connection is closed when it has been idle for this long. Elsewhere it stays, as a new
    /// one costs some kilobytes.
    private static let crowdedIdleTime = Duration.seconds(3)

    private let url: String
    private let table: String
    /// The name of the index that a new table gets for the queries of charts.
    private let index: String
    private let passwordFile: String?
    private let caFile: String?
    private let timeout: RequestTimeout
    private let thread: ThreadExecutor
    private let meter: TrafficMeter
    private var connection: PostgresConnection?
    /// `true` if policies apply to the table, so that the server refuses `COPY` into it.
    private var hasRowSecurity = false
    /// `true` if the last batch had refused rows, as the next probably has.
    private var expectsRefusals = false
    /// The columns for the tags of the last batch. The connection has made sure that the table has them.
    private var tagColumns: [String] = []
    private var isServerCrowded = false
    private var idleTimer: Task<Void, any Error>?

    package nonisolated var unownedExecutor: UnownedSerialExecutor { thread.asUnownedSerialExecutor() }

    /// `table`: `NAME` or `SCHEMA.NAME`, of letters, digits and `_`.
    package init(
        url: String, table: String, passwordFile: String?, caFile: String? = nil, timeout: RequestTimeout,
        meter: TrafficMeter = TrafficMeter()
    ) throws(ThreadError) {
        self.meter = meter
        self.url = url
        self.table = table.split(separator: ".").map { "\"\($0)\"" }.joined(separator: ".")
        index = "\"\(table.split(separator: ".").last ?? "")_metric_t_idx\""
        self.passwordFile = passwordFile
        self.caFile = caFile
        self.timeout = timeout
        thread = try ThreadExecutor(name: "postgres")
    }

    deinit { thread.retire() }

    /// An empty batch tests the connection and the privileges, and changes nothing.
    package nonisolated func send(_ batch: NativeBatch) async -> SendOutcome {
        await write(Self.rows(of: batch), batch)
    }

    private func write(_ rows: [UInt8], _ batch: NativeBatch) -> SendOutcome {
        if Task.isCancelled { return .unavailable(reason: "stopped", retryAfter: nil) }
        idleTimer?.cancel()
        defer { if isServerCrowded { startIdleTimer() } }
        do throws(PostgresConnection.Failure) {
            let needed = Self.tagColumns(of: batch).map(\.name)
            if exchange(&tagColumns, with: needed) != needed { connection = nil }
            if connection == nil { try connect(isProbe: batch.count == 0) }
            guard batch.count > 0 else { return try test(batch) }
            if !expectsRefusals {
                do {
                    try writeAll(rows, ignoringTime: batch.mayChangeTimes)
                    return .accepted
                } catch {
                    guard concernsRow(error.code) else { throw error }
                }
            }
            let outcome = try writeEach(batch)
            expectsRefusals = outcome != .accepted
            return outcome
        } catch {
            // A deferred constraint, for one.
            if connection != nil, concernsRow(error.code) { return .refused(reason: error.message) }
            connection = nil
            let advice =
                switch error.code {
                case "42P10": "; \(table) needs a unique key (\(Self.key))"
                case Self.notPermitted:
                    "; the user needs SELECT and INSERT on \(table) or CREATE on its schema, and TEMPORARY"
                        + (tagColumns.isEmpty
                            ? "" : "; only its owner can add the columns `site text` and `tags jsonb`")
                default: ""
                }
            return .unavailable(reason: error.message + advice, retryAfter: nil)
        }
    }

    private var columns: String { ([Self.fixedColumns] + tagColumns).joined(separator: ", ") }

    private func startIdleTimer() {
        idleTimer = Task {
            try await Task.sleep(for: Self.crowdedIdleTime)
            if !Task.isCancelled { connection = nil }
        }
    }

    /// Writes a reading and takes it back, which finds a missing partition or policy.
    private func test(_ empty: NativeBatch) throws(PostgresConnection.Failure) -> SendOutcome {
        guard connection != nil else { return .accepted }
        var batch = empty
        let series = Series(device: DeviceID("covey-doctor"), metric: "value")
        batch.items = [
            NativeBatch.Item(offset: .zero, series: series, time: wallNow(), value: .number(1), quality: .good)
        ]
        return try writeEach(batch, isKept: false)
    }

    private func concernsRow(_ code: String) -> Bool {
        Self.rowErrors.contains(String(code.prefix(2))) || hasRowSecurity && code == Self.notPermitted
    }

    @discardableResult
    private func run(_ statements: String, rows: [UInt8]) throws(PostgresConnection.Failure) -> String? {
        meter.add(sent: statements.utf8.count + rows.count, received: 150)
        return try connection?.run(statements, rows: rows)
    }

    private func writeAll(_ rows: [UInt8], ignoringTime: Bool) throws(PostgresConnection.Failure) {
        if !ignoringTime, !hasRowSecurity {
            do {
                try run(settings + "COPY \(table) (\(columns)) FROM STDIN", rows: rows)
                return
            } catch {
                hasRowSecurity = error.code == Self.notSupported
                guard error.code == Self.uniqueViolation || hasRowSecurity else { throw error }
            }
        }
        try run(stagedInsert(ignoringTime: ignoringTime), rows: rows)
    }

    /// The rows travel as bytes, so that a text which the database's encoding lacks fails alone.
    private func writeEach(_ batch: NativeBatch, isKept: Bool = true) throws(PostgresConnection.Failure) -> SendOutcome
    {
        let classes = Self.rowErrors.map { "'\($0)'" }.joined(separator: ", ")
        let isOfRow =
            "left(SQLSTATE, 2) IN (\(classes))" + (hasRowSecurity ? " OR SQLSTATE = '\(Self.notPermitted)'" : "")
        let statements = """
            CREATE TEMPORARY TABLE covey_rows (place int, document bytea) ON COMMIT DROP;
            CREATE TEMPORARY TABLE covey_errors (line text) ON COMMIT DROP;
            COPY covey_rows FROM STDIN;
            DO $$ DECLARE covey_row record; BEGIN FOR covey_row IN SELECT * FROM covey_rows LOOP BEGIN
                \(insert(from: "json_populate_record(NULL::\(table), convert_from(covey_row.document, 'UTF8')::json)",
                    ignoringTime: batch.mayChangeTimes));
            EXCEPTION WHEN OTHERS THEN
                IF NOT (\(isOfRow)) THEN RAISE; END IF;
                INSERT INTO covey_errors VALUES (covey_row.place || ' ' || SQLSTATE || ' ' || translate(left(SQLERRM, 200), chr(10), ' '));
            END; END LOOP; END $$;
            SELECT string_agg(line, chr(10)) FROM covey_errors
            """
        let lines =
            try run(
                isKept ? settings + statements : "BEGIN; \(settings + statements); ROLLBACK",
                rows: Self.documents(of: batch)) ?? ""
        var types: [String: String?] = [:]
        var refused: [Verdict.Entry] = []
        for line in lines.utf8.split(separator: 0x0A) {
            let fields = line.split(separator: 0x20, maxSplits: 2).map { String(decoding: $0, as: UTF8.self) }
            guard fields.count == 3, let place = Int(fields[0]), batch.items.indices.contains(place) else {
                throw PostgresConnection.Failure(message: "the server's list of refused rows cannot be read")
            }
            let item = batch.items[place]
            let conflict = fields[1].hasPrefix("22") ? typeConflict(of: item, known: &types) : nil
            refused.append(Verdict.Entry(item, reason: conflict ?? fields[2]))
        }
        return SendOutcome(refusing: refused, of: batch.count)
    }

    /// The gateway may overwrite what the server has confirmed. A statement that waits for a lock ends with its client.
    private var settings: String {
        "SET LOCAL synchronous_commit = on; SET LOCAL statement_timeout = \(timeout.longest.nanoseconds / 1_000_000); "
            + "SET LOCAL lock_timeout = \(timeout.patience.nanoseconds / 1_000_000); "
    }

    private func connect(isProbe: Bool) throws(PostgresConnection.Failure) {
        let new = try PostgresConnection(url: url, passwordFile: passwordFile, caFile: caFile, timeout: timeout)
        let create = """
            CREATE TABLE IF NOT EXISTS \(table) (t timestamptz NOT NULL, gateway text NOT NULL, device text NOT NULL,
                metric text NOT NULL, unit text, quality text NOT NULL, value double precision, text text,
                node text COLLATE "C", log text COLLATE "C", "offset" bigint, PRIMARY KEY (\(Self.key)));
            CREATE INDEX IF NOT EXISTS \(index) ON \(table) (metric, t)
            """
        // The insert fails if the table lacks a column, or the key without which repetitions would be stored.
        let exists = try new.run("SELECT to_regclass('\(table)') IS NOT NULL") == "t"
        var changes = exists ? "" : create + "; "
        for name in tagColumns {
            // Even a change that is not needed would lock the table, and need its owner.
            let query = "SELECT true FROM pg_attribute WHERE attrelid = to_regclass('\(table)') AND attname = '\(name)'"
            guard try new.run(query) == nil else { continue }
            changes += "ALTER TABLE \(table) ADD COLUMN IF NOT EXISTS \(name) \(name == "tags" ? "jsonb" : "text"); "
        }
        let check = settings + changes + stagedInsert(ignoringTime: false)
        try new.run(isProbe ? "BEGIN; \(check); ROLLBACK" : check)
        guard changes.isEmpty || !isProbe else { return }
        hasRowSecurity = try new.run("SELECT row_security_active('\(table)')") == "t"
        do { isServerCrowded = try new.run(Self.crowdingQuery) == "t" } catch {
            // A server may hide these tables.
            guard !error.code.isEmpty else { throw error }
        }
        connection = new
    }

    private func stagedInsert(ignoringTime: Bool) -> String {
        settings + """
            CREATE TEMPORARY TABLE covey_staging ON COMMIT DROP AS SELECT \(columns) FROM \(table) WITH NO DATA;
            COPY covey_staging FROM STDIN;
            \(insert(from: "covey_staging", ignoringTime: ignoringTime))
            """
    }

    /// It leaves out repetitions itself: TimescaleDB 2.16 to 2.18.0 drops all rows after a conflict in a compressed
    /// chunk.
    ///
    /// - Parameter ignoringTime: `true` if the rows may be there with another time, which they then keep.
    private func insert(from source: String, ignoringTime: Bool) -> String {
        """
        INSERT INTO \(table) (\(columns)) SELECT \(columns) FROM \(source) s WHERE NOT EXISTS (
            SELECT FROM \(table) r WHERE (r.node, r.log, r."offset") = (s.node, s.log, s."offset")
                \(ignoringTime ? "" : "AND r.t = s.t") OFFSET 0)
            ON CONFLICT (\(Self.key)) DO NOTHING
        """
    }

    /// `nil` if the reading's column has the type that it needs. `known` has the types that were looked up already.
    private func typeConflict(of item: NativeBatch.Item, known: inout [String: String?]) -> String? {
        let (column, wanted) = item.value.asNumber == nil ? ("text", "text") : ("value", "double precision")
        let query = """
            SELECT format_type(atttypid, atttypmod) FROM pg_attribute
                WHERE attrelid = '\(table)'::regclass AND attname = '\(column)'
            """
        if known[column] == nil {
            do { known[column] = .some(try connection?.run(query)) } catch { connection = nil }
        }
        guard let type = known[column] ?? nil, type != wanted else { return nil }
        return item.typeConflict(with: type, remedy: "ALTER TABLE \(table) ALTER \(column) TYPE \(wanted)")
    }

}
