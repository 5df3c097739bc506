import ConnectorKit
import Devices
import HTTPClient
import Model
import Uploads

/// `url`: polls a page. It follows no redirect, as that could lead the login to another host.
struct URLDriver: LocalDriver {
    let settings: URLSettings

    /// One thread and one pool of connections for all devices. The first request starts them.
    private static let transport = HTTPTransport()

    func run(_ port: any LocalPort) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            // A request may take longer than a heartbeat.
            group.addTask { try await port.every(.seconds(10)) {} }
            var request = settings.request
            try await port.every(settings.interval) {
                var call = HTTPCall("GET", url: settings.request.url)
                // One byte beyond the limit shows that the payload is too long.
                call.answerBytes = Limits.payloadBytes + 1
                var answer = await HTTPSink.perform(call, with: request, by: Self.transport)
                let wantsBasic = answer.asksForBasic && !answer.asksForDigest && settings.mayUseBasic
                if request.username != nil, request.usesDigest ? wantsBasic : answer.asksForDigest {
                    request.usesDigest.toggle()
                    answer = await HTTPSink.perform(call, with: request, by: Self.transport)
                }
                try Task.checkCancellation()
                port.reached(answer.status != 0)
                if let fault = Self.rejection(of: answer) {
                    await port.deliver(
                        Decoded(rejections: [Rejection(fault.reason, "\(settings.server): \(fault.detail)")]),
                        raw: answer.body)
                } else {
                    await deliver(answer.body, port)
                }
            }
        }
    }

    private func deliver(_ body: [UInt8], _ port: any LocalPort) async {
        let message = Message(topic: "", payload: (isCompressed(body) ? try? inflated(body) : nil) ?? body)
        var format = settings.format
        format.decoding.dropsCredentials = true
        await port.deliver(message, format)
    }

    private static func rejection(of answer: HTTPCall.Answer) -> Rejection? {
        switch (answer.status, answer.outcome) {
        case (200..<300, _):
            guard answer.body.count > Limits.payloadBytes else { return nil }
            return Rejection(.tooLarge, "the answer has more than \(Limits.payloadBytes) bytes")
        case (0, .unavailable(let reason, _)): return Rejection(.readFailed, reason)
        case (300..<400, _):
            return Rejection(
                .readFailed, "status \(answer.status); redirects are not followed, so set `url` to the new place")
        case (401, _), (403, _):
            let keys = answer.asksForDigest ? "username and password_file" : "token_file, or username and password_file"
            return Rejection(.readFailed, "status \(answer.status); check the login: \(keys)")
        default: return Rejection(.readFailed, "status \(answer.status); check `url`")
        }
    }
}
