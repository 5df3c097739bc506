import ConnectorKit
import HTTPAPI
import Decoders
import Devices
import Model
import Posix

/// `http`: each request is one message, which is answered once its readings are durable. A client may disconnect
/// without waiting for that.
struct HTTPDriver: LocalDriver {
    let settings: PostSettings

    func run(_ port: any LocalPort) async throws {
        let token = try settings.tokenFile.map { path in
            let line = try SavedText.firstLine(secretFile(path), of: path)
            guard !line.isEmpty else {
                throw DriverFailure("\(path) contains no token")
            }
            return line
        }
        let server = PostServer(
            host: settings.host, port: settings.port, token: token, status: settings.status,
            allowsBrowsers: settings.allowsBrowsers
        ) {
            status, reason in
            await port.refused(Rejection(status == 413 ? .tooLarge : .malformed, "status \(status) for \(reason)"))
        } handler: {
            await deliver($0, port)?.detail
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await port.every(.seconds(10)) {} }
            defer { group.cancelAll() }
            try await server.run { port.log("accepts readings on \($0)") }
        }
    }

    private func deliver(_ request: PostServer.Request, _ port: any LocalPort) async -> Rejection? {
        var payload = request.body
        // Some clients call a plain body compressed.
        do { if request.isCompressed, isCompressed(payload) { payload = try inflated(payload) } } catch {
            await port.refused(error)
            return error
        }
        let hasQueryOnly =
            payload.isEmpty && request.query.contains("=") && [.json, .form].contains(settings.format.decoder)
        if hasQueryOnly { payload = Array(request.query.utf8) }
        let message = Message(
            topic: "/" + request.name + (hasQueryOnly || request.query.isEmpty ? "" : "?" + request.query),
            payload: payload)
        var format = settings.format
        // The content type says little: curl calls every body a form.
        if format.decoder == .json && FormFields.isForm(payload[...]) || hasQueryOnly { format.decoder = .form }
        let isForm = format.decoder == .form
        var name = request.name[...]
        while name.last == "/", isForm || settings.trimsSlash { name.removeLast() }
        var sender: Sender? = Sender(String(name), identity: isForm ? FormFields(payload).identity : request.sensor)
        if isForm, format.naming != .level {
            sender = try? format.naming.sender(of: Message(topic: "", payload: FormFields(payload).document))
            format.naming = .level
        }
        return await port.deliver(message, format, from: sender, waitsForDisk: true)
    }
}
