// Pure.

/// The boards that must know of an order or a trip. Nothing is asked of a board that had no way to learn of it.
struct Knowledge: Sendable {
    /// A failed save is repeated within this time.
    private static let saveTime = Duration.seconds(12)

    private(set) var age = Duration.zero
    /// For each board that knows it: for how long its card has worked since.
    private var cardTimes: [Duration?]

    init(of boards: [Int], in plant: Plant) { cardTimes = (0..<plant.boards).map { boards.contains($0) ? .zero : nil } }

    /// Call it at each step, and with no time after each event.
    mutating func advance(by elapsed: Duration, in plant: Plant) {
        age += elapsed
        for (board, time) in cardTimes.enumerated() {
            guard let time, time < Self.saveTime else { continue }
            if !plant.runs(board: board) {
                cardTimes[board] = nil
            } else if plant.hasCard(board: board), !plant.has(.frozen, on: board) {
                cardTimes[board] = time + elapsed
            }
        }
        let steady = plant.steadyBoards
        guard age > Judge.crossingTime, steady.contains(where: { cardTimes[$0] != nil }) else { return }
        for board in steady where cardTimes[board] == nil { cardTimes[board] = .zero }
    }

    func isShared(byOneOf boards: [Int]) -> Bool { boards.contains { cardTimes[$0] != nil } }

    /// `true` if every running gateway must know it.
    func isCommon(in plant: Plant) -> Bool {
        cardTimes.indices.allSatisfy { cardTimes[$0] != nil || !plant.runs(board: $0) }
    }
}
