import Duties
import GatewayControl
import Model
import Supervision
import Synchronization
import Uploads

/// Carries batches to the gateway that holds the duty of an upload, and its answers back.
///
/// | message | fields |
/// |---|---|
/// | batch | the byte 0; 8 bytes of ticket; 8 bytes of duty; a list, each: offset, series, time, value, quality |
/// | answer | the byte 1; the ticket; a byte: 0 accepted, 1 omitted, 2 refused, 3 unavailable, 4 not the holder; the reason as text |
final class BatchRelay: Sendable {
    /// Returns `nil` if this gateway does not hold the duty.
    typealias Handler = @Sendable ([NativeBatch.Item]) async -> SendOutcome?

    private struct State {
        var handlers: [DutyID: Handler] = [:]
        var answers: [UInt64: Mailbox<SendOutcome?>] = [:]
        var serving = 0
    }

    /// Batches of peers that are being sent. Each peer has a few under way for each upload.
    private static let servingLimit = 64

    private let site: SiteSurroundings
    private let state = Mutex(State())

    init(_ site: SiteSurroundings) { self.site = site }

    func setHandler(_ handler: Handler?, of duty: DutyID) { state.withLock { $0.handlers[duty] = handler } }

    /// Returns `nil` if `holder` does not hold the duty any more, or has not answered by `deadline`.
    func send(_ items: [NativeBatch.Item], of duty: DutyID, to holder: String, until deadline: Duration) async
        -> SendOutcome?
    {
        let ticket = UInt64.random(in: .min ... .max)
        let answer = Mailbox<SendOutcome?>(capacity: 1, overflow: .dropNewest)
        state.withLock { $0.answers[ticket] = answer }
        defer { state.withLock { $0.answers[ticket] = nil } }
        var bytes: [UInt8] = [0]
        bytes.append(fixed: ticket)
        bytes.append(fixed: duty.rawValue)
        bytes.append(list: items) { bytes, item in
            bytes.append(varint: item.offset.rawValue)
            bytes.append(series: item.series)
            bytes.append(signed: item.time.rawValue)
            bytes.append(value: item.value)
            bytes.append(item.quality.rawValue)
        }
        site.link.send(bytes, on: .batches, to: holder)
        return await withTaskGroup(of: SendOutcome?.self) { [site] group in
            group.addTask { try? await answer.next(upTo: 1)?.first ?? nil }
            group.addTask {
                for await _ in site.duties.updates()
                where site.clock.uptime > deadline || !site.duties.machine.holders(of: duty).contains(holder) { break }
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }

    /// Does not block. Throws if the message cannot be read.
    func receive(_ bytes: [UInt8], from peer: String) throws {
        var reader = ByteReader(bytes)
        let isAnswer = try reader.flag()
        let ticket = try reader.fixed(UInt64.self)
        guard !isAnswer else {
            let (code, reason) = (try reader.byte(), try reader.text(limit: 4096, "reason"))
            let outcomes: [SendOutcome] = [
                .accepted, .omitted, .refused(reason: reason),
                .unavailable(reason: "at \(peer): \(reason)", retryAfter: nil),
            ]
            state.withLock { $0.answers[ticket] }?.offer(
                outcomes.indices.contains(Int(code)) ? outcomes[Int(code)] : nil)
            return
        }
        let duty = DutyID(try reader.fixed(UInt64.self))
        let items = try reader.list(limit: 1 << 16, "readings") {
            NativeBatch.Item(
                offset: Offset(try $0.varint()), series: try $0.series(), time: UnixTime(try $0.signed()),
                value: try $0.value(), quality: Quality(rawValue: try $0.byte()) ?? .bad)
        }
        let handler = state.withLock { state -> Handler? in
            guard state.serving < Self.servingLimit, let handler = state.handlers[duty] else { return nil }
            state.serving += 1
            return handler
        }
        guard let handler else { return answer(nil, ticket, to: peer) }
        Task {
            answer(await handler(items), ticket, to: peer)
            state.withLock { $0.serving -= 1 }
        }
    }

    private func answer(_ outcome: SendOutcome?, _ ticket: UInt64, to peer: String) {
        let (code, reason): (UInt8, String) =
            switch outcome {
            case .accepted: (0, "")
            case .omitted: (1, "")
            case .refused(let reason), .tooLarge(let reason): (2, reason)
            case .partial: (2, outcome?.failure ?? "")
            case .unavailable(let reason, _): (3, reason)
            case nil: (4, "")
            }
        var bytes: [UInt8] = [1]
        bytes.append(fixed: ticket)
        bytes.append(code)
        bytes.append(text: String(reason.unicodeScalars.prefix(500)))
        site.link.send(bytes, on: .batches, to: peer)
    }
}
