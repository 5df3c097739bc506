// Pure.

/// The power and the cables of a site's boards.
package protocol BoardNetwork {
    func hasPower(board: Int) -> Bool
    func canSend(board: Int) -> Bool
    func canReceive(board: Int) -> Bool
}

extension Plant: BoardNetwork {}

/// keepalived on each board, as `covey init --address` sets it up: VRRP without preemption, and with a higher priority
/// for senior holders. Times are in nanoseconds.
package struct SimulatedAddress {
    private enum State {
        /// The board is off, or has no lease.
        case fault
        case backup(heardAt: Int64)
        case master(announcedAt: Int64)
    }

    /// Three advertisements and the skew time.
    private static let masterDownTime: Int64 = 1_800_000_000
    /// `garp_master_refresh`.
    private static let refreshTime: Int64 = 5_000_000_000

    private var states: [State]
    /// Until when each board may hold the address.
    package var leases: [Int64]
    package var areSenior: [Bool]
    /// The board that the ARP caches of the network have for the address.
    package private(set) var target: Int?

    package init(boards: Int) {
        states = Array(repeating: .fault, count: boards)
        leases = Array(repeating: 0, count: boards)
        areSenior = Array(repeating: false, count: boards)
    }

    package func isMaster(_ board: Int) -> Bool { if case .master = states[board] { true } else { false } }

    package mutating func advance(in network: some BoardNetwork, now: Int64) {
        for board in states.indices {
            if !network.hasPower(board: board) { leases[board] = 0 }
            let masters = states.indices.filter { other in
                other != board && isMaster(other) && network.canSend(board: other) && network.canReceive(board: board)
            }
            switch states[board] {
            case _ where leases[board] <= now: states[board] = .fault
            case .fault: states[board] = .backup(heardAt: now)
            case .backup where !masters.isEmpty: states[board] = .backup(heardAt: now)
            case .backup(let heardAt):
                if now - heardAt >= Self.masterDownTime { announce(board, in: network, now: now) }
            case .master where masters.contains(where: { outranks($0, board) }): states[board] = .backup(heardAt: now)
            case .master(let announcedAt):
                if !masters.isEmpty || now - announcedAt >= Self.refreshTime { announce(board, in: network, now: now) }
            }
        }
    }

    /// Of two masters, that with the higher priority stays, or else that with the higher IP address.
    private func outranks(_ one: Int, _ other: Int) -> Bool {
        areSenior[one] == areSenior[other] ? one > other : areSenior[one]
    }

    /// A master that hears a lower one announces the address again, before TCP has repeated a packet.
    private mutating func announce(_ board: Int, in network: some BoardNetwork, now: Int64) {
        states[board] = .master(announcedAt: now)
        let isOutranked = states.indices.contains { other in
            isMaster(other) && outranks(other, board) && network.canReceive(board: other)
                && network.canSend(board: other)
        }
        if network.canSend(board: board), !isOutranked { target = board }
    }
}
