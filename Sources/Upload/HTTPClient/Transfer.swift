import CCovey
import CCurl
import Synchronization
import TLS
import Uploads

/// One request in libcurl. After its start it belongs to the transport's thread.
final class Transfer: @unchecked Sendable {
    /// The expected result.
    enum Purpose {
        case answer
        /// Only reads the server's certificate: connects without checking it, and sends nothing.
        case certificate
        /// Only connects, and logs in at a mail server.
        case connection
    }

    typealias Completion = (Result<HTTPResponse, HTTPFailure>) -> Void

    /// `CURLAUTH_DIGEST`, a macro that Swift cannot import.
    private static let digestAuthentication = 2
    /// Limit in seconds for name resolution, connection and TLS handshake. A slow mobile link needs some seconds for
    /// each.
    static let connectSeconds = 20

    /// Mobile networks forget a silent connection after five minutes at the earliest.
    private static let meteredKeepAliveSeconds = 240

    let handle: UnsafeMutableRawPointer

    /// Can be set on any thread.
    let isCancelled = Atomic(false)
    private let timeout: RequestTimeout
    private let startedAt = ContinuousClock.now
    private var watch: ProgressWatch
    private let answerBytes: Int
    private let errorText = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))
    private let counts = UnsafeMutablePointer<covey_curl_counts>.allocate(capacity: 1)
    private let meter: TrafficMeter?
    private var headers: UnsafeMutablePointer<curl_slist>?
    private var completion: Completion?
    private var unsentMail: ArraySlice<UInt8> = []
    private var answer = HTTPResponse(status: 0, reasonPhrase: "", headers: [:], body: [], isTruncated: false)

    /// Throws if libcurl runs out of memory.
    init(_ request: HTTPRequest, for purpose: Purpose, completion: @escaping Completion) throws(HTTPFailure) {
        guard let handle = covey_curl_new() else { throw .noMemory }
        (self.handle, timeout, self.completion) = (handle, request.timeout, completion)
        watch = ProgressWatch(request.timeout)
        answerBytes = request.answerBytes
        meter = request.meter
        counts.initialize(to: covey_curl_counts())
        if meter != nil { covey_curl_count_bytes(handle, counts) }
        errorText.initialize(repeating: 0, count: Int(CURL_ERROR_SIZE))
        setCallbacks()
        setConnection(request)
        setTLS(request.tls)
        switch purpose {
        case .answer:
            if request.isMetered { setMetered() }
            if let mail = request.mail {
                setMail(request.body, mail.account, mail.password)
            } else {
                setContent(request)
            }
        case .connection:
            if let mail = request.mail { setLogin(mail.account, mail.password) }
            covey_curl_set_number(handle, CURLOPT_CONNECT_ONLY, 1)
        case .certificate:
            for option in [CURLOPT_CONNECT_ONLY, CURLOPT_CERTINFO] { covey_curl_set_number(handle, option, 1) }
            for option in [CURLOPT_SSL_VERIFYPEER, CURLOPT_SSL_VERIFYHOST] { covey_curl_set_number(handle, option, 0) }
        }
    }

    deinit {
        covey_curl_free(handle)
        covey_curl_free_list(headers)
        errorText.deallocate()
        counts.deallocate()
    }

    private func setConnection(_ request: HTTPRequest) {
        covey_curl_set_text(handle, CURLOPT_URL, request.url)
        covey_curl_set_number(handle, CURLOPT_TIMEOUT_MS, max(1, Int(request.timeout.longest / .milliseconds(1))))
        covey_curl_note_sockets(handle)
        covey_curl_set_number(handle, CURLOPT_CONNECTTIMEOUT, Self.connectSeconds)
        covey_curl_set_number(handle, CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
        // No signals, because they would reach other threads.
        covey_curl_set_number(handle, CURLOPT_NOSIGNAL, 1)
        // A receiver may need minutes for its answer, and routers drop silent connections earlier.
        covey_curl_set_number(handle, CURLOPT_TCP_KEEPALIVE, 1)
        // An empty text makes libcurl ignore the proxy variables of the environment.
        covey_curl_set_text(handle, CURLOPT_PROXY, request.proxy?.url ?? "")
        covey_curl_set_text(handle, CURLOPT_NOPROXY, "")
        covey_curl_set_number(handle, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1)
        if let username = request.proxy?.username { covey_curl_set_text(handle, CURLOPT_PROXYUSERNAME, username) }
        if let password = request.proxy?.password { covey_curl_set_text(handle, CURLOPT_PROXYPASSWORD, password) }
    }

    private func setMetered() {
        covey_curl_resume_sessions(handle)
        for option in [CURLOPT_TCP_KEEPIDLE, CURLOPT_TCP_KEEPINTVL] {
            covey_curl_set_number(handle, option, Self.meteredKeepAliveSeconds)
        }
    }

    /// Each transfer closes all connections that have been idle for longer than its own limit, which is two minutes
    /// otherwise.
    func keepIdleConnections() { covey_curl_set_number(handle, CURLOPT_MAXAGE_CONN, 86_400) }

    private func setTLS(_ files: HTTPRequest.TLSFiles) {
        covey_curl_set_number(handle, CURLOPT_SSLVERSION, Int(CURL_SSLVERSION_TLSv1_2))
        // Without a file, the system's authorities are used. The file may contain only an intermediate authority,
        // because libcurl accepts partial chains.
        if let file = files.caFile { covey_curl_set_text(handle, CURLOPT_CAINFO, PEMPath.readable(file)) }
        if let file = files.certFile { covey_curl_set_text(handle, CURLOPT_SSLCERT, PEMPath.readable(file)) }
        if let file = files.keyFile { covey_curl_set_text(handle, CURLOPT_SSLKEY, PEMPath.readable(file)) }
    }

    private func setContent(_ request: HTTPRequest) {
        for (name, value) in request.headers.fields {
            // `Name:` would make libcurl omit the header, and `Name;` sends it without a value.
            headers = covey_curl_append(headers, value.isEmpty ? "\(name);" : "\(name): \(value)") ?? headers
        }
        if let login = request.digestLogin {
            covey_curl_set_number(handle, CURLOPT_HTTPAUTH, Self.digestAuthentication)
            covey_curl_set_text(handle, CURLOPT_USERNAME, login.username)
            covey_curl_set_text(handle, CURLOPT_PASSWORD, login.password)
        }
        // Many receivers do not support `Expect: 100-continue`, and each request would wait a second for them.
        headers = covey_curl_append(headers, "Expect:") ?? headers
        covey_curl_set_pointer(handle, CURLOPT_HTTPHEADER, headers)
        guard request.method != "GET" else { return }
        if request.method != "POST" { covey_curl_set_text(handle, CURLOPT_CUSTOMREQUEST, request.method) }
        covey_curl_set_number(handle, CURLOPT_POST, 1)
        covey_curl_set_number(handle, CURLOPT_POSTFIELDSIZE, request.body.count)
        // An empty array has no address, and libcurl would then read standard input.
        (request.body.isEmpty ? [0] : request.body).withUnsafeBytes { body in
            _ = covey_curl_set_pointer(
                handle, CURLOPT_COPYPOSTFIELDS, UnsafeMutableRawPointer(mutating: body.baseAddress))
        }
    }

    private func setLogin(_ account: MailAccount, _ password: String?) {
        // A password is never sent without TLS.
        let needsTLS = account.username != nil || account.caFile != nil
        if needsTLS { covey_curl_set_number(handle, CURLOPT_USE_SSL, covey_curl_tls_required) }
        covey_curl_set_text(handle, CURLOPT_USERNAME, account.username)
        covey_curl_set_text(handle, CURLOPT_PASSWORD, password)
    }

    private func setMail(_ message: [UInt8], _ account: MailAccount, _ password: String?) {
        for address in account.to { headers = covey_curl_append(headers, address) ?? headers }
        covey_curl_set_pointer(handle, CURLOPT_MAIL_RCPT, headers)
        covey_curl_set_text(handle, CURLOPT_MAIL_FROM, account.from)
        setLogin(account, password)
        for option in [CURLOPT_UPLOAD, CURLOPT_FORBID_REUSE] { covey_curl_set_number(handle, option, 1) }
        unsentMail = message[...]
        covey_curl_set_pointer(handle, CURLOPT_READDATA, Unmanaged.passUnretained(self).toOpaque())
        covey_curl_set_callback(handle, CURLOPT_READFUNCTION) { buffer, _, count, transfer in
            let part = Transfer.at(transfer).unsentMail.prefix(count)
            UnsafeMutableRawBufferPointer(start: buffer, count: count).copyBytes(from: part)
            Transfer.at(transfer).unsentMail.removeFirst(part.count)
            return part.count
        }
    }

    // MARK: The answer

    private func setCallbacks() {
        let this = Unmanaged.passUnretained(self).toOpaque()
        covey_curl_set_pointer(handle, CURLOPT_ERRORBUFFER, errorText)
        covey_curl_set_pointer(handle, CURLOPT_WRITEDATA, this)
        covey_curl_set_callback(handle, CURLOPT_WRITEFUNCTION) { bytes, _, count, transfer in
            Transfer.at(transfer).receive(body: UnsafeRawBufferPointer(start: bytes, count: count))
        }
        covey_curl_set_pointer(handle, CURLOPT_HEADERDATA, this)
        covey_curl_set_callback(handle, CURLOPT_HEADERFUNCTION) { bytes, _, count, transfer in
            Transfer.at(transfer).receive(header: UnsafeRawBufferPointer(start: bytes, count: count))
            return count
        }
    }

    private static func at(_ pointer: UnsafeMutableRawPointer?) -> Transfer {
        guard let pointer else { preconditionFailure("libcurl has lost a transfer") }
        return Unmanaged<Transfer>.fromOpaque(pointer).takeUnretainedValue()
    }

    /// Stores the body up to its limit. If the body is longer, the returned count is too low, and libcurl ends the
    /// connection.
    private func receive(body: UnsafeRawBufferPointer) -> Int {
        let part = body.prefix(answerBytes - answer.body.count)
        answer.body.append(contentsOf: part)
        answer.isTruncated = part.count < body.count
        return part.count
    }

    private func receive(header: UnsafeRawBufferPointer) {
        let line = String(decoding: header, as: UTF8.self).filter { !$0.isNewline }
        if line.hasPrefix("HTTP/") {
            // An interim answer such as "100 Continue" may come first.
            let words = line.split(separator: " ", maxSplits: 2)
            (answer.headers, answer.reasonPhrase) = ([:], words.count > 2 ? String(words[2]) : "")
        } else if let colon = line.firstIndex(of: ":") {
            let value = line[line.index(after: colon)...].drop { $0 == " " || $0 == "\t" }
            answer.headers.append(String(line[..<colon]), String(value))
        }
    }

    // MARK: The end

    /// Call it about once a second, on the transport's thread. After `true`, end the transfer with
    /// `CURLE_OPERATION_TIMEDOUT`.
    func hasStalled() -> Bool {
        guard case .withoutProgress = timeout else { return false }
        let socket = covey_curl_socket(handle)
        guard watch.isOver(after: .now - startedAt, bytes: socket < 0 ? nil : covey_socket_progress(socket)) else {
            return false
        }
        if socket >= 0 { covey_discard_on_close(socket) }
        return true
    }

    /// Call this once, on the transport's thread, when libcurl no longer uses ``handle``.
    func finish(_ code: CURLcode) {
        answer.status = covey_curl_number(handle, CURLINFO_RESPONSE_CODE)
        // A receiver that refuses a request may close the connection before all of it is sent. Its answer is still
        // valid.
        guard code == CURLE_OK || answer.isTruncated || answer.status >= 400 && code != CURLE_OPERATION_TIMEDOUT else {
            return finish(failure: .curl(details(code)))
        }
        answer.certificates = certificates()
        answer.isRecipientRefused = String(cString: errorText).hasPrefix("RCPT failed")
        complete(.success(answer))
    }

    func finish(failure: HTTPFailure) { complete(.failure(failure)) }

    private func complete(_ result: Result<HTTPResponse, HTTPFailure>) {
        let isNew = covey_curl_number(handle, CURLINFO_NUM_CONNECTS) > 0
        meter?.add(sent: counts.pointee.sent, received: counts.pointee.received, isNewConnection: isNew)
        completion?(result)
        completion = nil
    }

    private func details(_ code: CURLcode) -> CurlFailure {
        let text = String(cString: errorText)
        return CurlFailure(
            code: code, text: text.isEmpty ? String(cString: covey_curl_reason(code)) : text,
            systemError: Int32(clamping: covey_curl_number(handle, CURLINFO_OS_ERRNO)),
            verifyResult: covey_curl_number(handle, CURLINFO_SSL_VERIFYRESULT),
            proxyStatus: covey_curl_number(handle, CURLINFO_HTTP_CONNECTCODE),
            isConnected: covey_curl_seconds(handle, CURLINFO_PRETRANSFER_TIME) > 0, timeout: timeout.patience)
    }

    /// The certificates of the server in PEM form.
    private func certificates() -> String {
        guard let found = covey_curl_certificates(handle)?.pointee, let lists = found.certinfo else { return "" }
        var text = ""
        for index in 0..<Int(found.num_of_certs) {
            var entry = lists[index]
            while let line = entry {
                let field = String(cString: line.pointee.data)
                if field.hasPrefix("Cert:") { text += field.dropFirst(5) + "\n" }
                entry = line.pointee.next
            }
        }
        return text
    }
}
