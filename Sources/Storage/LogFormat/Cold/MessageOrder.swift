import Model

/// The order in which the messages of a block's groups arrived. Messages are numbered group by group.
///
/// They nearly always arrived in the order of their times, which are stored anyway; then the order takes one byte. If
/// two sources deliver in turns what they have collected, only the few messages out of place are stored. If everything
/// is out of order, the group of each message is stored.
enum MessageOrder {
    private enum Form: UInt8 {
        case times = 0
        case exceptions = 1
        case groups = 2
    }

    /// Maximum number of steps by which messages may be moved, on average over all messages. Bounds the work of writer
    /// and reader.
    private static let movesPerMessage = 16
    private static let digitBits: UInt64 = 8

    /// The messages without their order.
    struct Groups {
        /// Times of the messages of all groups, group by group.
        var times: [Int64] = []
        /// The group of each message.
        var group: [Int32] = []
        /// Number of each log's first message: messages are ordered by time only within a log.
        var logStarts: [Int] = []

        /// Message numbers, ordered by log and time; messages of the same time keep their order.
        var sorted: [Int32] {
            var places = (0..<times.count).map { Int32($0) }
            for (index, start) in logStarts.enumerated() {
                let end = index + 1 < logStarts.count ? logStarts[index + 1] : times.count
                sort(&places, start..<end)
            }
            return places
        }

        /// A radix sort, because the times of one block differ in few digits.
        private func sort(_ places: inout [Int32], _ range: Range<Int>) {
            guard range.count > 1, let earliest = times[range].min(), let latest = times[range].max() else { return }
            let span = UInt64(bitPattern: latest &- earliest)
            var shift: UInt64 = 0
            var moved = [Int32](repeating: 0, count: range.count)
            while shift < 64, span >> shift > 0 {
                var starts = [Int](repeating: 0, count: 1 << Int(digitBits) + 1)
                for place in places[range] { starts[key(place, earliest, shift) + 1] += 1 }
                for index in 1..<starts.count { starts[index] += starts[index - 1] }
                for place in places[range] {
                    let key = key(place, earliest, shift)
                    moved[starts[key]] = place
                    starts[key] += 1
                }
                places.replaceSubrange(range, with: moved)
                shift += digitBits
            }
        }

        @inline(__always)
        private func key(_ place: Int32, _ earliest: Int64, _ shift: UInt64) -> Int {
            Int(UInt64(bitPattern: times[Int(place)] &- earliest) &>> shift & (1 << digitBits - 1))
        }
    }

    /// `order`: message numbers in the order of arrival, ascending within each group.
    static func write(_ order: [Int32], of groups: Groups, to bytes: inout [UInt8]) {
        let sorted = groups.sorted
        if order == sorted {
            bytes.append(Form.times.rawValue)
            return
        }
        var byGroup = [Form.groups.rawValue]
        IntegerColumn.write(order.map { Int64(groups.group[Int($0)]) }, to: &byGroup)
        var named = [Form.exceptions.rawValue]
        if let moves = moves(order, sorted) { IntegerColumn.write(moves, to: &named) } else { named = byGroup }
        bytes.append(contentsOf: named.count < byGroup.count ? named : byGroup)
    }

    /// For each message in turn, the number of messages before it in `sorted` that arrive later. `nil` if their sum
    /// exceeds the limit.
    private static func moves(_ order: [Int32], _ sorted: [Int32]) -> [Int64]? {
        var rest = sorted
        var moves: [Int64] = []
        moves.reserveCapacity(order.count)
        var left = movesPerMessage * order.count
        for (head, wanted) in order.enumerated() {
            var place = head
            while rest[place] != wanted { place += 1 }
            left -= place - head
            guard left >= 0 else { return nil }
            moves.append(Int64(place - head))
            moveForward(place, to: head, in: &rest)
        }
        return moves
    }

    private static func moveForward(_ place: Int, to head: Int, in rest: inout [Int32]) {
        guard place > head else { return }
        let moved = rest[place]
        for index in stride(from: place, to: head, by: -1) { rest[index] = rest[index - 1] }
        rest[head] = moved
    }

    /// The group of each message, in the order of arrival. Each group occurs as often as it has messages.
    static func read(of groups: Groups, from reader: inout ByteReader) throws(FormatError) -> [Int32] {
        guard let form = Form(rawValue: try reader.byte()) else { throw .invalid("form of an order") }
        let count = groups.times.count
        switch form {
        case .times: return groups.sorted.map { groups.group[Int($0)] }
        case .exceptions:
            var rest = groups.sorted
            var left = movesPerMessage * count
            for (head, move) in try IntegerColumn.read(count, from: &reader).enumerated() {
                guard move >= 0, move < Int64(count - head), Int(move) <= left else {
                    throw .invalid("move of a message")
                }
                left -= Int(move)
                moveForward(head + Int(move), to: head, in: &rest)
            }
            return rest.map { groups.group[Int($0)] }
        case .groups:
            var left = [Int](repeating: 0, count: Int(groups.group.last ?? 0) + 1)
            for group in groups.group { left[Int(group)] += 1 }
            var order: [Int32] = []
            order.reserveCapacity(count)
            for group in try IntegerColumn.read(count, from: &reader) {
                guard left.indices.contains(Int(group)), left[Int(group)] > 0 else {
                    throw .invalid("group of a message")
                }
                left[Int(group)] -= 1
                order.append(Int32(group))
            }
            return order
        }
    }
}
