package import Model
package import Uploads
import Synchronization
import TLS

/// Delivers batches by HTTP POST. Redirects are not followed, as the next host may be a captive portal.
package final class HTTPSink: Sink {
    private let configuration: HTTPSinkConfiguration
    private let format: any HTTPFormat
    private let transport: HTTPTransport
    /// The request without the parts that depend on the batch.
    private let template: HTTPRequest
    private let token: Mutex<String?>
    private let keys = Mutex(IdempotencyKeys())
    private let finder = RefusalFinder()
    private let meter: TrafficMeter?
    /// What VictoriaMetrics has last said of its retention, and when it was asked.
    private let learned = Mutex<(retention: Retention, askedAt: ContinuousClock.Instant)?>(nil)

    /// Limit for the second connection that finds the reason for a refused certificate.
    private static let diagnosisTimeout = Duration.seconds(5)

    /// Loads libcurl and reads all configured files. Throws if one of them or the url is not valid.
    package init(
        _ configuration: HTTPSinkConfiguration, format: any HTTPFormat = JSONFormat(), transport: HTTPTransport,
        meter: TrafficMeter? = nil
    ) throws(HTTPSinkError) {
        self.format = format
        self.meter = meter
        self.configuration = configuration
        self.transport = transport
        let endpoint = try configuration.endpoint()
        template = HTTPRequest(
            url: endpoint.url, headers: try configuration.fixedHeaders(format), timeout: configuration.timeout,
            tls: try configuration.tlsFiles(endpoint), proxy: try configuration.proxySettings(),
            digestLogin: configuration.usesDigest ? try configuration.login() : nil)
        token = Mutex(try configuration.authorization(format))
        try transport.open()
    }

    package func send(_ batch: NativeBatch) async -> SendOutcome {
        if format.needsServer(for: batch) {
            let greeting = await answer(to: batch.filter { _ in false })
            if case .lost(let reason) = greeting { return .unavailable(reason: reason, retryAfter: nil) }
            if case .outcome(let outcome) = greeting, case .unavailable = outcome { return outcome }
        }
        let selected = format.select(from: batch)
        guard selected.count > 0 || batch.count == 0 else { return .omitted }
        return await finder.send(selected, by: answer)
    }

    private func answer(to batch: NativeBatch) async -> ReceiverAnswer {
        do throws(HTTPFailure) {
            let request = request(format.body(of: batch), key: keys.withLock { $0.key(of: batch) })
            if let limit = configuration.maxRequest, request.body.count > limit.rawValue {
                return .outcome(.tooLarge(reason: "\(request.body.count) bytes are more than max_request allows"))
            }
            let response = try await execute(request)
            let answer = answer(response, to: batch)
            guard case .outcome(.accepted) = answer else { return answer }
            return .outcome(SendOutcome(refusing: await dropped(from: batch, after: response), of: batch.count))
        } catch {
            let reason = await reason(of: error)
            guard case .curl(let details) = error, details.isConnected else {
                return .outcome(.unavailable(reason: reason, retryAfter: nil))
            }
            return .lost(reason: reason)
        }
    }

    /// The readings that the receiver has accepted without storing them.
    private func dropped(from batch: NativeBatch, after response: HTTPResponse) async -> [Verdict.Entry] {
        guard configuration.retention != nil || format.suitsVictoriaMetrics && VictoriaMetrics.hasSent(response)
        else { return [] }
        let now = response.headers["Date"].flatMap { UnixTime(httpDate: $0) } ?? wallNow()
        if let past = configuration.retention {
            let future = VictoriaMetrics.hasSent(response) ? VictoriaMetrics.leastRetention.future : nil
            return Retention(past: past, future: future, source: "the upload's `retention`").dropped(
                from: batch, at: now)
        }
        guard !VictoriaMetrics.leastRetention.dropped(from: batch, at: now).isEmpty else { return [] }
        let known = learned.withLock(\.self)
        if let known {
            let dropped = known.retention.dropped(from: batch, at: now)
            // A refusal needs a recent answer, as `resend` follows a change of the retention.
            if .now - known.askedAt < .seconds(dropped.isEmpty ? 600 : 2) { return dropped }
        }
        // Without an answer it is asked again with the next request.
        let metrics = await askForMetrics()
        let retention =
            metrics.flatMap(VictoriaMetrics.retention) ?? known?.retention ?? VictoriaMetrics.assumedRetention
        if metrics != nil { learned.withLock { $0 = (retention, .now) } }
        return retention.dropped(from: batch, at: now)
    }

    /// Returns the body of any answer but a passing failure.
    private func askForMetrics() async -> String? {
        guard let url = VictoriaMetrics.metricsURL(beside: template.url) else { return nil }
        var request = template
        (request.url, request.method, request.answerBytes) = (url, "GET", 1 << 20)
        (request.meter, request.isMetered) = (meter, configuration.isMetered)
        for (name, _) in format.headers { request.headers[name] = nil }
        if let token = token.withLock(\.self) { request.headers["Authorization"] = token }
        guard let response = try? await transport.execute(request), response.status < 500, response.status != 429 else {
            return nil
        }
        return String(decoding: response.body, as: UTF8.self)
    }

    private func execute(_ request: HTTPRequest) async throws(HTTPFailure) -> HTTPResponse {
        var request = request
        request.meter = meter
        request.isMetered = configuration.isMetered
        let response = try await transport.execute(request)
        if response.status == 401 || response.status == 403 { reloadToken() }
        if (200..<300).contains(response.status) || response.status == 400, !response.isPage {
            format.recognize { response.headers[$0] }
        }
        return response
    }

    private func answer(_ response: HTTPResponse, to batch: NativeBatch) -> ReceiverAnswer {
        let outcome = response.outcome(for: batch, confirmation: configuration.confirmation, now: wallNow())
        switch outcome {
        case .accepted: keys.withLock { $0.record(batch, isRefused: false) }
        case .refused, .tooLarge, .partial: keys.withLock { $0.record(batch, isRefused: true) }
        // A proxy has not got the receiver's answer.
        case .unavailable(let reason, _) where response.status == 504: return .lost(reason: reason)
        case .unavailable, .deferred, .omitted: break
        }
        guard response.status >= 400 else { return .outcome(outcome) }
        let text = String(decoding: response.body, as: UTF8.self)
        return format.explain(status: response.status, text: text, batch) ?? .outcome(outcome)
    }

    /// Sends one JSON document. ``HTTPResponse`` says what a receipt is.
    package static func post(_ json: [UInt8], to configuration: HTTPSinkConfiguration, by transport: HTTPTransport)
        async -> SendOutcome
    {
        await perform(HTTPCall(url: configuration.url, body: json), with: configuration, by: transport).outcome
    }

    /// Makes one request with the login, the certificates and the proxy of `configuration`.
    package static func perform(
        _ call: HTTPCall, with configuration: HTTPSinkConfiguration, by transport: HTTPTransport
    ) async
        -> HTTPCall.Answer
    {
        let sink: HTTPSink
        do { sink = try HTTPSink(configuration, transport: transport) } catch {
            return HTTPCall.Answer(failure: error.message)
        }
        var request = sink.request(call.body)
        request.url = call.url
        request.answerBytes = call.answerBytes
        request.method = call.method ?? request.method
        request.headers["Content-Type"] = call.method == "GET" ? nil : call.contentType
        do throws(HTTPFailure) {
            let answer = try await transport.execute(request, for: call.method == nil ? .connection : .answer)
            // No portal can answer over TLS, and some gateways for messages answer with a page.
            let outcome =
                call.method == nil
                ? .accepted
                : answer.outcome(
                    for: nil, confirmation: configuration.confirmation,
                    acceptsPage: call.url.lowercased().hasPrefix("https:"), now: wallNow())
            let challenges = answer.headers.fields.filter {
                answer.status == 401 && $0.name.lowercased() == "www-authenticate"
            }.map { $0.value.lowercased() }
            let isDoubtful =
                outcome.failure != nil && (200..<300).contains(answer.status) && answer.isPage
                && configuration.confirmation == nil
            return HTTPCall.Answer(
                status: answer.status, body: answer.body, outcome: outcome,
                asksForDigest: challenges.contains { $0.contains("digest ") },
                asksForBasic: challenges.contains { $0.contains("basic") },
                signature: answer.signature, isDoubtful: isDoubtful)
        } catch {
            return HTTPCall.Answer(failure: await sink.reason(of: error))
        }
    }

    private func request(_ body: [UInt8], key: String? = nil) -> HTTPRequest {
        var request = template
        request.headers["Idempotency-Key"] = key
        if let token = token.withLock(\.self) { request.headers["Authorization"] = token }
        request.body = body
        if configuration.gzip, let compressed = gzip(request.body) {
            request.body = compressed
            request.headers["Content-Encoding"] = "gzip"
        }
        return request
    }

    /// libcurl only reports that a certificate is not trusted. To find the reason, this connects again, reads the
    /// certificate, and sends nothing.
    private func reason(of failure: HTTPFailure) async -> String {
        guard case .curl(let details) = failure, details.isUntrustedCertificate else { return failure.text }
        var request = template
        request.timeout = .total(Self.diagnosisTimeout)
        let certificates = try? await transport.execute(request, for: .certificate).certificates
        let certificate = certificates.flatMap { try? Certificate.all(pem: $0).first }
        return CertificateDiagnosis.reason(of: certificate, now: wallNow().rawValue / 1000)
    }

    /// Reads the token again, as it may have been replaced. If the file cannot be read, the old token stays in use.
    private func reloadToken() {
        guard let fresh = try? configuration.authorization(format) else { return }
        token.withLock { $0 = fresh }
    }
}
