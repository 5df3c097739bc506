// Pure.

extension PlantScenario {
    /// Returns a scenario with fewer events, boards and settings, and shorter waits, that still fails.
    ///
    /// - Parameter failure: Runs a scenario. It returns the time of the failure, or `nil` if there is none.
    package func shrunk(failure: (PlantScenario) -> Duration?) -> PlantScenario {
        var best = self
        @discardableResult
        func attempt(_ change: (inout PlantScenario) -> Void) -> Bool {
            var candidate = best
            change(&candidate)
            guard candidate.isPossible, candidate.script != best.script, let time = failure(candidate) else {
                return false
            }
            best = candidate.ending(at: time)
            return true
        }
        guard let time = failure(self) else { return self }
        best = ending(at: time)
        // Large parts go first. Single events are tried until none can go.
        var size = max(1, best.events.count / 2)
        while size > 0 {
            let count = best.events.count
            var start = 0
            while start < best.events.count {
                if !attempt({ $0.removeEvents(at: start..<start + size) }) { start += size }
            }
            if size > 1 || best.events.count == count { size /= 2 }
        }
        while attempt({ $0.boards -= 1 }) {}
        for place in best.events.indices {
            while attempt({ $0.halveWait(before: place) }) {}
        }
        let plain = PlantScenario(name, boards: boards)
        attempt { $0.yard = plain.yard }
        attempt { $0.limitsMessages = plain.limitsMessages }
        attempt { $0.hasSite = plain.hasSite }
        attempt { $0.hasFactorySettings = plain.hasFactorySettings }
        attempt { $0.relayDelay = plain.relayDelay }
        attempt { $0.timeZone = plain.timeZone }
        attempt { $0.startDay = plain.startDay }
        attempt { $0.startTime = plain.startTime }
        return best
    }

    /// It goes on for a while, as a smaller scenario may fail later.
    private func ending(at time: Duration) -> PlantScenario {
        var shorter = self
        shorter.events.removeAll { $0.at > time }
        shorter.length = .seconds(time.components.seconds) + Judge.reactionTime
        return shorter
    }

    /// The end of a fault goes with its beginning.
    private mutating func removeEvents(at places: Range<Int>) {
        events.removeSubrange(places.clamped(to: events.indices))
        var open: Set<PlantFault> = []
        events = events.filter { _, event in
            switch event {
            case .begin(let fault): open.insert(fault).inserted
            case .end(let fault): open.remove(fault) != nil
            default: true
            }
        }
    }

    /// Later events keep their time of day.
    private mutating func halveWait(before place: Int) {
        guard place < events.count else { return }
        let seconds = Int((events[place].at - (place == 0 ? .zero : events[place - 1].at)).components.seconds / 2)
        guard seconds >= 5 else { return }
        for later in place..<events.count { events[later].at -= .seconds(seconds) }
        length -= .seconds(seconds)
        startTime += seconds
    }

    /// `false` if it names a board that it lacks, or changes a card or a clock that has power.
    private var isPossible: Bool {
        guard boards > 0 else { return false }
        var plant = Plant(self)
        return events.allSatisfy { _, event in
            defer { plant.apply(event) }
            switch event {
            case .begin(.board(let board, .noClock)), .end(.board(let board, .readOnlyCard)), .stateLost(let board):
                return board < boards && !plant.hasPower(board: board)
            case .begin(.board(let board, _)), .order(_, let board): return board < boards
            case .begin(.separated(let from, let to)): return max(from, to) < boards
            default: return true
            }
        }
    }
}
