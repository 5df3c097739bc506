// Pure.

/// Checks ``PlantProperty/phoneIsRight`` for the death and the return of one board.
struct MissingBoardCheck: Sendable {
    /// Peers give a gateway up, and look at their conditions, within the reaction time each.
    private static let allowance = PlantRules.faultDelay + Judge.reactionTime * 2

    let board: Int
    /// The name of its gateway in messages.
    private let gateway: String?
    var isToldMissing = false

    init(_ board: Int, gateway: String?) {
        self.board = board
        self.gateway = gateway
    }

    func check(_ plant: Plant, _ verdicts: inout Verdicts) {
        let name = "board \(board)"
        verdicts.limit(
            .missedDeath, of: name, to: Self.allowance, while: !plant.hasPower(board: board) && plant.owesMessages,
            isWrong: !isToldMissing, "the phone has not got the death of \(name)")
        // The phone of an example site is a person's, and gets the end of a returning fault five minutes late.
        verdicts.limit(
            .missedReturn, of: name, to: Judge.reactionTime * 2 + (plant.example == nil ? .zero : .seconds(300)),
            while: plant.faults.isEmpty && plant.reachesPhone, isWrong: isToldMissing, "the phone has \(name) as dead")
    }

    /// A message for people may combine several notifications, and then has the codes of only one.
    mutating func notified(_ message: MessageParts, in plant: Plant) {
        guard let gateway, plant.example != nil else { return }
        let ends: [String] = ["gateway \(gateway) did not", "gateway \(gateway) reached", "local network was down"]
        if ends.contains(where: message.ends.contains) { isToldMissing = false }
        if message.ends.contains(" more"), plant.works(board: board) { isToldMissing = false }
        let isCounted = message.countsFaults && !plant.hasPower(board: board)
        if isCounted || message.news.contains("gateway \(gateway) does not") { isToldMissing = true }
    }
}
