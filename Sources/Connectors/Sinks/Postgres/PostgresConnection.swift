import CCovey
import COptional
import ConnectorKit
import Glibc
import Model
import Posix
import Uploads

/// A connection of libpq. It blocks its thread, but never beyond the timeout, also if the server hangs.
final class PostgresConnection {
    struct Failure: Error {
        var message: String
        /// The SQLSTATE; empty if the server did not answer.
        var code = ""
    }

    private let library: covey_pq
    private let connection: OpaquePointer?
    private let timeout: RequestTimeout
    /// Those of the running statements.
    private var startedAt = ContinuousClock.now
    private var watch = ProgressWatch(.standard)

    init(url: String, passwordFile: String?, caFile: String?, timeout: RequestTimeout) throws(Failure) {
        guard let library = covey_load_pq()?.pointee else { throw Failure(message: "install the package libpq5") }
        // The URL overrides the settings before it.
        let tls = PostgresTLS(url: url, caFile: caFile)
        var settings =
            tls.settings + [
                ("connect_timeout", "\(max(2, timeout.patience.components.seconds))"), ("application_name", "covey"),
                ("keepalives_idle", "60"), ("dbname", url), ("client_encoding", "UTF8"),
            ]
        do { if let passwordFile { settings.append(("password", try password(in: passwordFile))) } } catch {
            throw Failure(message: error.description)
        }
        let keys = settings.map { UnsafePointer(strdup($0.0)) } + [nil]
        let values = settings.map { UnsafePointer(strdup($0.1)) } + [nil]
        defer { for text in keys + values { free(UnsafeMutablePointer(mutating: text)) } }
        (self.library, self.timeout, connection) = (library, timeout, library.PQconnectdbParams(keys, values, 1))
        guard library.PQstatus(connection) == CONNECTION_OK, library.PQsetnonblocking(connection, 1) == 0 else {
            var failure = lastFailure
            if tls.isImplied, ["SSL", "certificate"].contains(where: failure.message.contains) {
                failure.message += "; set `ca_file` for its certificate, or choose an sslmode in `url`"
            }
            throw failure
        }
        _ = library.PQsetNoticeProcessor(connection, { _, _ in }, nil)
    }

    deinit { library.PQfinish(connection) }

    /// Runs statements as one transaction, and gives `rows` to a `COPY` among them. Returns the first value of a query.
    @discardableResult
    func run(_ statements: String, rows: [UInt8] = []) throws(Failure) -> String? {
        startedAt = .now
        watch = ProgressWatch(timeout)
        guard library.PQsendQuery(connection, statements) == 1 else { throw lastFailure }
        var (value, failure): (String?, Failure?)
        while let result = try nextResult() {
            defer { library.PQclear(result) }
            switch library.PQresultStatus(result) {
            case PGRES_COMMAND_OK: break
            case PGRES_TUPLES_OK:
                value =
                    library.PQntuples(result) > 0 ? library.PQgetvalue(result, 0, 0).map { String(cString: $0) } : nil
            case PGRES_COPY_IN:
                let sent = rows.withUnsafeBytes {
                    library.PQputCopyData(
                        connection, $0.assumingMemoryBound(to: CChar.self).baseAddress, Int32($0.count))
                }
                guard sent == 1, library.PQputCopyEnd(connection, nil) == 1 else { throw lastFailure }
            default:
                let fields = "MC".utf8.map { text(library.PQresultErrorField(result, Int32($0))) }
                guard !fields[1].isEmpty else { throw lastFailure }
                failure = Failure(message: fields[0], code: fields[1])
            }
        }
        if let failure { throw failure }
        return value
    }

    private func nextResult() throws(Failure) -> OpaquePointer? {
        while true {
            let unsent = library.PQflush(connection)
            guard unsent >= 0 else { throw lastFailure }
            if unsent == 0, library.PQisBusy(connection) == 0 { return library.PQgetResult(connection) }
            let descriptor = library.PQsocket(connection)
            if Task.isCancelled || watch.isOver(after: .now - startedAt, bytes: covey_socket_progress(descriptor)) {
                covey_discard_on_close(descriptor)
                throw Failure(message: "no answer within \(timeout.patience.text)")
            }
            let events = unsent == 0 ? POLLIN : POLLIN | POLLOUT
            var socket = pollfd(fd: descriptor, events: Int16(events), revents: 0)
            poll(&socket, 1, 200)
            guard library.PQconsumeInput(connection) == 1 else { throw lastFailure }
        }
    }

    private var lastFailure: Failure { Failure(message: text(library.PQerrorMessage(connection))) }
}
