// Pure.

/// Checks ``PlantProperty/phoneIsRight`` for the death and the return of one board.
struct MissingBoardCheck: Sendable {
    /// Peers give a gateway up, and look at their conditions, within the reaction time each.
    private static let allowance = PlantRules.faultDelay + Judge.reactionTime * 2

    let board: Int
    private var isToldMissing = false
    /// For how long it has been without power, and all others capable.
    private var offTime = Duration.zero
    /// For how long the site has had no fault.
    private var wellTime = Duration.zero

    init(_ board: Int) { self.board = board }

    mutating func notified(isMissing: Bool) { isToldMissing = isMissing }

    /// Returns what the phone lacks; `nil` if it lacks nothing.
    mutating func advance(by elapsed: Duration, in plant: Plant) -> String? {
        let isMissing = plant.boards > 1 && plant.faults == [.board(board, .powerCut)]
        offTime = isMissing && plant.reachesPhone ? offTime + elapsed : .zero
        wellTime = plant.faults.isEmpty && plant.reachesPhone ? wellTime + elapsed : .zero
        if offTime > Self.allowance, !isToldMissing { return "the phone has not got the death of board \(board)" }
        return wellTime > Judge.reactionTime * 2 && isToldMissing ? "the phone has board \(board) as dead" : nil
    }
}
