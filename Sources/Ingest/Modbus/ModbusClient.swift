import Devices

/// A serial port or a connection, with its clock.
package protocol ModbusLine {
    var now: Duration { get }
    func write(_ bytes: [UInt8]) throws(ModbusFailure)
    /// Returns as soon as there are bytes, and without any at the deadline.
    func read(until deadline: Duration) throws(ModbusFailure) -> [UInt8]
}

/// A device on a line, and the patience that it needs.
package struct ModbusUnit: Hashable, Sendable {
    package var id: UInt8 = 1
    /// For an answer, besides its time on the wire.
    package var timeout = Duration.seconds(1)
    /// The silence before each request.
    package var delay = Duration.zero
    /// Further attempts of a read.
    package var retries = 1

    package init() {}
}

/// Exchanges requests and answers on one line, and never takes an answer for that of another request.
///
/// In Modbus TCP an answer has the number of its request. In RTU it has only unit, function and length, so the client
/// remembers the unanswered requests of each unit. A device answers in order. So an answer ends the earliest request
/// that it fits, and all before that one. It is used only if all requests that it fits are equal. libmodbus cannot do
/// this: it takes the first frame that arrives for the answer.
package struct ModbusClient: Sendable {
    /// Raw values are the words of the configuration.
    package enum Framing: String, Hashable, Sendable, CaseIterable {
        case tcp, rtu
    }

    private struct Sent: Sendable {
        let request: ModbusRequest
        let transaction: UInt16
        var at: Duration
        /// `true` if it has probably been answered, but that answer was credited to an earlier request. Then it has the
        /// time of that one, so that the doubt ends.
        var isDoubtful = false
    }

    private struct Peer: Sendable {
        var unanswered: [Sent] = []
        /// The last few reads of different lengths that it has answered.
        var answered: [ModbusRequest] = []
        /// Requests since its last frame.
        var silences = 0
        /// `true` if its last frame came after the timeout.
        var isLate = false
        /// The last time that it answered an earlier request for certain. It may be working off a queue, so none is
        /// forgotten.
        var strayAt: Duration?
    }

    /// No answer is expected after this time.
    private static let memory = Duration.seconds(60)
    private static let unansweredLimit = 64
    private static let doubtLimit = 4
    private static let frameBytes = 260

    private let framing: Framing
    /// The time of one byte on the wire; zero on a network.
    private let byteTime: Duration
    private var peers: [UInt8: Peer] = [:]
    private var buffer: [UInt8] = []
    private var lastFrame: [UInt8] = []
    /// `true` if a frame since the last request has fitted none.
    private var hasMisfit = false
    /// Some adapters echo what is sent. Only a read shows that, as the answer to a write may equal its request.
    private var hasEcho = false
    private var awaitsEcho = false
    private var transaction: UInt16 = 0
    private var lastActivity: Duration?

    package init(_ framing: Framing, byteTime: Duration = .zero) {
        self.framing = framing
        self.byteTime = byteTime
    }

    /// Call it for each new connection. A converter may still deliver answers to requests of the former one.
    package mutating func reconnected() {
        buffer = []
        hasEcho = false
        if framing == .tcp { peers = [:] }
    }

    /// Returns the registers of a read. A write is sent only once.
    package mutating func exchange(_ request: ModbusRequest, with unit: ModbusUnit, on line: some ModbusLine)
        throws(ModbusFailure) -> [UInt16]
    {
        var retries = if case .read = request { unit.retries } else { 0 }
        while true {
            do throws(ModbusFailure) {
                return try request.words(in: answer(to: request, unit, line))
            } catch {
                if case .line = error { throw error }
                guard !error.isRefusal, retries > 0, framing == .tcp || !isAway(unit) else { throw error }
                retries -= 1
            }
        }
    }

    private mutating func answer(to request: ModbusRequest, _ unit: ModbusUnit, _ line: some ModbusLine)
        throws(ModbusFailure) -> [UInt8]
    {
        if let marker = marker(before: request, unit.id, now: line.now), !isAway(unit) {
            do { _ = try attempt(marker, unit, line, acceptsAny: true) } catch {
                if case .line = error { throw error }
            }
        }
        // Each answer that may be that of another request ends one such request.
        for _ in 0..<Self.doubtLimit {
            if let answer = try attempt(request, unit, line) { return answer }
            guard case .read = request else { break }
        }
        throw .late
    }

    /// On a bus, a unit that is away gets no retries, and nobody waits for its late answers.
    private func isAway(_ unit: ModbusUnit) -> Bool { peers[unit.id]?.silences ?? 0 > unit.retries + 1 }

    /// A read of another length, if the answer to `request` could be mistaken. Its answer ends all earlier requests.
    private mutating func marker(before request: ModbusRequest, _ unit: UInt8, now: Duration) -> ModbusRequest? {
        if peers[unit]?.strayAt.map({ now - $0 > Self.memory }) ?? true {
            peers[unit]?.unanswered.removeAll { now - $0.at > Self.memory }
        }
        guard framing == .rtu, case .read(let table, let range) = request else { return nil }
        let others = (peers[unit]?.unanswered ?? []).filter { $0.request != request }.map(\.request.answerForm.start)
        guard others.contains(request.answerForm.start) else { return nil }
        let short = (1...8).map { size in
            let count = table.hasBits ? 8 * size - 7 : size
            let start = min(range.lowerBound, 65_536 - count)
            return ModbusRequest.read(table, start..<start + count)
        }
        return ((peers[unit]?.answered ?? []) + short).first { !others.contains($0.answerForm.start) }
    }

    /// Returns `nil` if the only answer may be that of another request.
    ///
    /// - Parameter acceptsAny: `true` if only the end of earlier requests matters, and not the answer.
    private mutating func attempt(
        _ request: ModbusRequest, _ unit: ModbusUnit, _ line: some ModbusLine, acceptsAny: Bool = false
    ) throws(ModbusFailure) -> [UInt8]? {
        // Frames on a wire are 3.5 bytes apart.
        let pause = max(unit.delay, byteTime == .zero ? .zero : max(byteTime * 3.5, .milliseconds(2)))
        try listen(line, until: max(line.now, (lastActivity ?? line.now) + pause))
        if framing == .rtu { buffer = [] }
        let sent = try send(request, to: unit.id, line)
        let deadline = line.now + unit.timeout + byteTime * (lastFrame.count + request.answerForm.length + 3)
        var isInDoubt = false
        repeat {
            try receive(line, until: deadline)
            while let frame = try nextFrame() {
                guard frame.unit == unit.id, frame.fits.contains(where: { $0.transaction == sent }) else { continue }
                peers[unit.id]?.isLate = false
                if acceptsAny || frame.fits.allSatisfy({ $0.request == request }) {
                    remember(request, of: unit.id)
                    return frame.answer
                }
                isInDoubt = true
            }
        } while line.now < deadline
        if isInDoubt { return nil }
        let isDamaged = !buffer.isEmpty || hasMisfit
        // On a bus, a late answer would collide with the next request.
        if framing == .rtu, !isAway(unit) { try listen(line, until: line.now + unit.timeout) }
        lastActivity = line.now
        throw peers[unit.id]?.isLate == true ? .late : isDamaged ? .damaged : .noAnswer
    }

    private mutating func remember(_ request: ModbusRequest, of unit: UInt8) {
        guard case .read = request, let known = peers[unit]?.answered else { return }
        peers[unit]?.answered = known.filter { $0.answerForm.start != request.answerForm.start }.suffix(3) + [request]
    }

    private mutating func send(_ request: ModbusRequest, to unit: UInt8, _ line: some ModbusLine)
        throws(ModbusFailure) -> UInt16
    {
        transaction &+= 1
        var peer = peers[unit] ?? Peer()
        peer.unanswered =
            peer.unanswered.suffix(Self.unansweredLimit) + [
                Sent(request: request, transaction: transaction, at: line.now)
            ]
        peer.silences += 1
        if peer.silences > Self.doubtLimit { peer.isLate = false }
        peers[unit] = peer
        let body = [unit] + request.bytes
        lastFrame =
            switch framing {
            case .rtu: body + Self.checksum(body[...])
            case .tcp: [UInt8(transaction >> 8), UInt8(transaction & 0xFF), 0, 0, 0, UInt8(body.count)] + body
            }
        hasMisfit = false
        awaitsEcho = if case .read = request { true } else { hasEcho }
        try line.write(lastFrame)
        return transaction
    }

    /// Notes the answers that arrive while none is awaited.
    package mutating func listen(_ line: some ModbusLine, until deadline: Duration) throws(ModbusFailure) {
        repeat {
            try receive(line, until: deadline)
            while try nextFrame() != nil {}
        } while line.now < deadline
    }

    private mutating func receive(_ line: some ModbusLine, until deadline: Duration) throws(ModbusFailure) {
        let bytes = try line.read(until: deadline)
        guard !bytes.isEmpty else { return }
        lastActivity = line.now
        buffer = buffer.suffix(Self.frameBytes) + bytes
    }

    // MARK: Frames

    private struct Frame {
        let unit: UInt8
        let answer: [UInt8]
        /// The requests that it may answer.
        let fits: [Sent]
    }

    /// Removes the next answer from the buffer, and ends the requests that cannot be answered any more.
    private mutating func nextFrame() throws(ModbusFailure) -> Frame? {
        guard let frame = framing == .tcp ? try nextTCPFrame() : nextRTUFrame(), var peer = peers[frame.unit],
            let first = peer.unanswered.firstIndex(where: { $0.transaction == frame.fits[0].transaction })
        else { return nil }
        let credited = frame.fits[0]
        if let next = frame.fits.dropFirst().first, credited.isDoubtful || next.request != credited.request,
            let index = peer.unanswered.firstIndex(where: { $0.transaction == next.transaction })
        {
            peer.unanswered[index].at = credited.at
            peer.unanswered[index].isDoubtful = true
        }
        peer.unanswered.removeSubrange(framing == .tcp ? first...first : 0...first)
        peer.silences = 0
        peer.isLate = true
        if frame.fits.last?.transaction != transaction { peer.strayAt = lastActivity }
        peers[frame.unit] = peer
        return frame
    }

    /// Searches behind noise too.
    private mutating func nextRTUFrame() -> Frame? {
        if awaitsEcho, buffer.starts(with: lastFrame) {
            buffer.removeFirst(lastFrame.count)
            awaitsEcho = false
            hasEcho = true
        }
        for start in buffer.indices {
            guard let unanswered = peers[buffer[start]]?.unanswered else { continue }
            let rest = buffer[(start + 1)...]
            let fits = unanswered.filter { $0.request.lengthOfAnswer(rest) != nil }
            guard let length = fits.first?.request.lengthOfAnswer(rest), rest.count >= length + 2,
                rest.dropFirst(length).starts(with: Self.checksum(buffer[start...start + length]))
            else { continue }
            defer { buffer.removeFirst(start + length + 3) }
            return Frame(unit: buffer[start], answer: Array(rest.prefix(length)), fits: fits)
        }
        return nil
    }

    private mutating func nextTCPFrame() throws(ModbusFailure) -> Frame? {
        while buffer.count >= 7 {
            guard buffer[2..<5].allSatisfy({ $0 == 0 }), buffer[5] >= 3 else {
                throw .line(#"the answer is not Modbus TCP; a transparent converter needs framing = "rtu""#)
            }
            let end = 6 + Int(buffer[5])
            guard buffer.count >= end else { break }
            let number = UInt16(buffer[0]) << 8 | UInt16(buffer[1])
            let answer = buffer[7..<end]
            let sender = buffer[6]
            buffer.removeFirst(end)
            // Some servers answer with any unit id. That of another device is a converter's mistake.
            for (unit, peer) in peers.sorted(by: { $0.key < $1.key }) where unit == sender || peers[sender] == nil {
                let fits = peer.unanswered.filter {
                    $0.transaction == number && $0.request.lengthOfAnswer(answer) == answer.count
                }
                if !fits.isEmpty { return Frame(unit: unit, answer: Array(answer), fits: fits) }
            }
            hasMisfit = true
        }
        return nil
    }

    /// The CRC of an RTU frame, in the order of the wire.
    package static func checksum(_ bytes: ArraySlice<UInt8>) -> [UInt8] {
        let sum = crc16(bytes, initial: 0xFFFF)
        return [UInt8(sum & 0xFF), UInt8(sum >> 8)]
    }
}
