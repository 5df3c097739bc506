import Environment
import Supervision
import Duties
import Model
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

    private let site: SiteSurroundings
    private let handlers = Mutex<[DutyID: Handler]>([:])
    /// Each gateway has a few batches under way for each upload.
    private let calls = CallTable<SendOutcome?>(waitingLimit: 1024, servingLimit: 64)

    init(_ site: SiteSurroundings) { self.site = site }

    func setHandler(_ handler: Handler?, of duty: DutyID) { handlers.withLock { $0[duty] = handler } }

    /// Returns `nil` if `holder` does not hold the duty any more, or has not answered by `deadline`.
    func send(_ items: [NativeBatch.Item], of duty: DutyID, to holder: String, until deadline: Duration) async
        -> SendOutcome?
    {
        try? await calls.call(holder) { ticket in
            site.link.send(Self.message(items, of: duty, ticket: ticket), on: .batches, to: holder)
        } deadline: { [site] in
            let changes = Changes(of: [site.duties.changes], clock: site.clock)
            while await changes.next(until: MonotonicInstant(uptime: deadline)) {
                if site.clock.uptime >= deadline || !site.duties.machine.holders(of: duty).contains(holder) { break }
            }
        }
    }

    static func message(_ items: [NativeBatch.Item], of duty: DutyID, ticket: UInt64) -> [UInt8] {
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
        return bytes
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
            let outcome = outcomes.indices.contains(Int(code)) ? outcomes[Int(code)] : nil
            return calls.deliver(outcome, ticket: ticket, from: peer)
        }
        let duty = DutyID(try reader.fixed(UInt64.self))
        let items = try reader.list(limit: 1 << 16, "readings") {
            NativeBatch.Item(
                offset: Offset(try $0.varint()), series: try $0.series(), time: UnixTime(try $0.signed()),
                value: try $0.value(), quality: Quality(rawValue: try $0.byte()) ?? .bad)
        }
        guard let handler = handlers.withLock({ $0[duty] }),
            calls.serve({ self.answer(await handler(items), ticket, to: peer) })
        else { return answer(nil, ticket, to: peer) }
    }

    private func answer(_ outcome: SendOutcome?, _ ticket: UInt64, to peer: String) {
        site.link.send(Self.message(outcome, ticket: ticket), on: .batches, to: peer)
    }

    static func message(_ outcome: SendOutcome?, ticket: UInt64) -> [UInt8] {
        let (code, reason): (UInt8, String) =
            switch outcome {
            case .accepted: (0, "")
            case .omitted: (1, "")
            case .refused(let reason), .tooLarge(let reason): (2, reason)
            case .partial: (2, outcome?.failure ?? "")
            case .unavailable(let reason, _), .deferred(let reason): (3, reason)
            case nil: (4, "")
            }
        var bytes: [UInt8] = [1]
        bytes.append(fixed: ticket)
        bytes.append(code)
        bytes.append(text: String(reason.unicodeScalars.prefix(500)))
        return bytes
    }
}
