import HTTPAPI
import Model
import Synchronization

/// Asks another gateway for a document that only it has. Calls only read, and are not repeated.
///
/// | message | fields |
/// |---|---|
/// | question | 0, the call's number, the question's kind and its arguments |
/// | answer | 1, the call's number, the HTTP status, and the document or the error's text |
final class PeerCalls: Sendable {
    enum Question: Sendable {
        case summary
        case devices
        case messages(device: String, after: UInt64)
        /// The answer is empty if their encoding has this hash.
        case declarations(unless: UInt64)
        /// A question of the exchange of hourly statistics.
        case statistics([UInt8])
        /// The rules that read a device.
        case dependents(device: String)
        /// A question for the newest readings.
        case newestValues([UInt8])
        /// The lines of `covey tail` since this follower's last question.
        case tail(follower: UInt64, globs: [String])
    }

    typealias Answer = Result<[UInt8], APIError>
    typealias Handler = @Sendable (Question) async -> Answer

    static let channel = "(calls)/1"
    private static let timeout = Duration.seconds(2)
    /// Below what a stream holds for one peer, which the copies of readings need too.
    private static let documentBytes = 1536 << 10

    private let link: PeerChannels
    private let handler = Mutex<Handler?>(nil)
    /// The waiting calls are enough for several pages in the largest cluster.
    private let calls = CallTable<Answer>(waitingLimit: 512, servingLimit: 16)

    init(link: PeerChannels) { self.link = link }

    var livePeers: [String] { link.names.alive }

    /// Answers the questions of peers until the task is cancelled.
    func serve(_ handler: @escaping Handler) async throws {
        self.handler.withLock { $0 = handler }
        defer { self.handler.withLock { $0 = nil } }
        while true { try await Task.sleep(for: .seconds(86_400)) }
    }

    func ask(_ peer: String, _ question: Question) async -> Answer {
        guard link.names.alive.contains(peer) else {
            let code: APIError.Code = link.names.known.contains(peer) ? .unavailable : .notFound
            return .failure(APIError(code, "no live gateway is called that", hint: "see covey peers"))
        }
        do {
            return try await calls.call(peer) { number in
                link.send(Self.head(isAnswer: false, number) + question.bytes, on: Self.channel, to: peer)
            } deadline: {
                try? await Task.sleep(for: Self.timeout)
            }
        } catch .tooManyCalls {
            return .failure(Self.busy)
        } catch {
            return .failure(
                APIError(
                    .unavailable, "gateway \(peer) gave no answer within \(Self.timeout.text)",
                    hint: "it may be busy: try again"))
        }
    }

    /// Does not block. A message that cannot be read gets no answer.
    func receive(_ message: [UInt8], from peer: String) {
        var reader = ByteReader(message, message.indices)
        guard let isAnswer = try? reader.flag(), let number = try? reader.varint() else { return }
        if isAnswer {
            guard let status = try? reader.count(limit: 599, "status") else { return }
            let rest = Array(message[reader.position...])
            let code = APIError.Code(rawValue: status) ?? .failed
            calls.deliver(
                status == 200 ? .success(rest) : .failure(APIError(code, String(decoding: rest, as: UTF8.self))),
                ticket: number, from: peer)
        } else if let question = try? Question(&reader) {
            answer(question, number: number, of: peer)
        }
    }

    private func answer(_ question: Question, number: UInt64, of peer: String) {
        guard let handler = handler.withLock(\.self),
            calls.serve({ self.send(await handler(question), number: number, to: peer) })
        else { return send(.failure(Self.busy), number: number, to: peer) }
    }

    private func send(_ answer: Answer, number: UInt64, to peer: String) {
        var message = Self.head(isAnswer: true, number)
        switch answer {
        case .success(let document) where document.count > Self.documentBytes:
            let error = APIError(.unavailable, "the answer is too large", hint: "open the web UI of that gateway")
            return send(.failure(error), number: number, to: peer)
        case .success(let document):
            message.append(varint: 200)
            message += document
        case .failure(let error):
            message.append(varint: UInt64(error.code.rawValue))
            message += error.description.utf8
        }
        link.send(message, on: Self.channel, to: peer)
    }

    private static let busy = APIError(.unavailable, "too many questions between gateways", hint: "try again")

    private static func head(isAnswer: Bool, _ number: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(flag: isAnswer)
        bytes.append(varint: number)
        return bytes
    }
}

extension PeerCalls.Question {
    fileprivate var bytes: [UInt8] {
        switch self {
        case .summary: return [0]
        case .devices: return [1]
        case .messages(let device, let after):
            var bytes: [UInt8] = [2]
            bytes.append(text: device)
            bytes.append(varint: after)
            return bytes
        case .declarations(let hash):
            var bytes: [UInt8] = [3]
            bytes.append(fixed: hash)
            return bytes
        case .statistics(let question):
            var bytes: [UInt8] = [4]
            bytes.append(blob: question)
            return bytes
        case .dependents(let device):
            var bytes: [UInt8] = [5]
            bytes.append(text: device)
            return bytes
        case .newestValues(let question):
            var bytes: [UInt8] = [6]
            bytes.append(blob: question)
            return bytes
        case .tail(let follower, let globs):
            var bytes: [UInt8] = [7]
            bytes.append(fixed: follower)
            bytes.append(list: globs) { $0.append(text: $1) }
            return bytes
        }
    }

    fileprivate init(_ reader: inout ByteReader) throws(FormatError) {
        switch try reader.byte() {
        case 0: self = .summary
        case 1: self = .devices
        case 2: self = .messages(device: try reader.text(limit: 1 << 16, "device"), after: try reader.varint())
        case 3: self = .declarations(unless: try reader.fixed(UInt64.self))
        case 4: self = .statistics(try reader.blob(limit: 1 << 16, "question"))
        case 5: self = .dependents(device: try reader.text(limit: Limits.deviceNameBytes, "device"))
        case 6: self = .newestValues(try reader.blob(limit: 1 << 16, "question"))
        case 7:
            let follower = try reader.fixed(UInt64.self)
            guard let globs = try? reader.list(limit: 1024, "patterns", { try $0.text(limit: 1 << 16, "pattern") })
            else { throw .invalid("patterns") }
            self = .tail(follower: follower, globs: globs)
        default: throw .invalid("question")
        }
    }
}
