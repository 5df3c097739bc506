import ConnectorKit
import ControlAPI
import Devices
import Model
import Posix

/// `http`: each POST is one message, which is answered once its readings are durable.
struct HTTPDriver: LocalDriver {
    let settings: PostSettings

    func run(_ port: any LocalPort) async throws {
        let token = try settings.tokenFile.map { path in
            guard let line = SavedText.firstLine(try File.read(path, limit: 4096)), !line.isEmpty else {
                throw DriverFailure("\(path) contains no token")
            }
            return line
        }
        let server = PostServer(host: settings.host, port: settings.port, token: token) { name, body in
            await port.deliver(body, settings.format, from: name, waitsForDisk: true)?.detail
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await port.every(.seconds(10)) {} }
            defer { group.cancelAll() }
            try await server.run { port.log("accepts readings on \($0)") }
        }
    }
}
