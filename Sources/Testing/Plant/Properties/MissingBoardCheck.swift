// Pure.

/// Checks ``PlantProperty/phoneIsRight`` for the death and the return of one board.
struct MissingBoardCheck: Sendable {
    /// Peers give a gateway up, and look at their conditions, within the reaction time each.
    private static let allowance = PlantRules.faultDelay + Judge.reactionTime * 2

    let board: Int
    var isToldMissing = false

    init(_ board: Int) { self.board = board }

    func check(_ plant: Plant, _ verdicts: inout Verdicts) {
        let name = "board \(board)"
        let isMissing = plant.boards > 1 && plant.faults == [.board(board, .powerCut)]
        verdicts.limit(
            .missedDeath, of: name, to: Self.allowance, while: isMissing && plant.reachesPhone, isWrong: !isToldMissing,
            "the phone has not got the death of \(name)")
        verdicts.limit(
            .missedReturn, of: name, to: Judge.reactionTime * 2, while: plant.faults.isEmpty && plant.reachesPhone,
            isWrong: isToldMissing, "the phone has \(name) as dead")
    }
}
