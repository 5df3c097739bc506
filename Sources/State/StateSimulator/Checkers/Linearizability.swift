import SharedState

extension StateProperty {
    /// Each key behaves as one register, on which every operation takes effect between its request and its result.
    /// An operation with an unknown outcome takes effect at any later time, or never.
    public static let linearizability = StateProperty("linearizability") { history in
        for (_, operations) in history.byKey {
            let relevant = operations.filter { $0.error == nil || $0.error == .conflict || $0.mayHaveEffect }
            if let impossible = RegisterSearch(relevant).firstImpossible() {
                return "no order explains \(impossible.summary)"
            }
        }
        return nil
    }
}

/// The search of Wing and Gong with memoization, in Lowe's just-in-time form: it keeps all states that the history
/// allows so far, and orders an operation only when its result, or that of another, requires it.
///
/// Operations with an unknown outcome never return, and would double the states each. One whose value was read must
/// have taken effect before that read. All the others are only counted, as those of one kind are interchangeable.
private struct RegisterSearch {
    private enum Value: Hashable {
        case absent
        /// A text that no client has seen.
        case unseen
        case text(String)
    }

    private struct Write: Hashable {
        let expected: Value?
        let value: Value
    }

    private struct State: Hashable {
        var value = Value.absent
        /// Operations that have taken effect and not returned yet, sorted.
        var ordered: [Int] = []
    }

    private typealias Counts = [Write: Int]

    /// For each state, how many writes with unknown outcome lead to it. A way that uses more allows nothing more.
    private struct Memo {
        var states: [State: [Counts]] = [:]

        mutating func insert(_ state: State, used: Counts) -> Bool {
            func isWithin(_ one: Counts, _ other: Counts) -> Bool { one.allSatisfy { $0.value <= other[$0.key] ?? 0 } }
            let known = states[state] ?? []
            if known.contains(where: { isWithin($0, used) }) { return false }
            states[state] = known.filter { !isWithin(used, $0) } + [used]
            return true
        }
    }

    private var operations: [StateHistory.Operation]
    private var valueOfRevision: [String: Value] = [:]

    init(_ recorded: [StateHistory.Operation]) {
        operations = recorded
        var firstSeen: [String: Duration] = [:]
        for operation in recorded {
            guard let entry = operation.response?.entry, let text = entry.text else { continue }
            valueOfRevision[entry.revision] = .text(text)
            firstSeen[text] = min(firstSeen[text] ?? operation.time.upperBound, operation.time.upperBound)
        }
        for (index, operation) in recorded.enumerated() where operation.error == .unknown {
            guard let seen = operation.written.flatMap({ firstSeen[$0] }), seen >= operation.time.lowerBound else {
                continue
            }
            (operations[index].time, operations[index].result) = (
                operation.time.lowerBound...seen, .success(StateResponse(nil))
            )
        }
    }

    func firstImpossible() -> StateHistory.Operation? {
        var possible = Memo(states: [State(): [[:]]])
        var open = [Int]()
        var unknown = Counts()
        for (_, isEnd, index) in operations.events {
            switch (isEnd, operations[index].error == .unknown) {
            case (false, false): open.append(index)
            case (false, true): unknown[write(of: operations[index]), default: 0] += 1
            case (true, true): break
            case (true, false):
                possible = states(after: index, from: possible, open: open, unknown: unknown)
                if possible.states.isEmpty { return operations[index] }
                open.removeAll { $0 == index }
            }
        }
        return nil
    }

    private func states(after returned: Int, from start: Memo, open: [Int], unknown: Counts) -> Memo {
        var seen = start
        var result = Memo()
        var queue = start.states.flatMap { state, ways in ways.map { (state, $0) } }[...]
        func visit(_ state: State, _ used: Counts) { if seen.insert(state, used: used) { queue.append((state, used)) } }
        while let (state, used) = queue.popFirst() {
            if state.ordered.contains(returned) {
                _ = result.insert(
                    State(value: state.value, ordered: state.ordered.filter { $0 != returned }), used: used)
                continue
            }
            for index in open where !state.ordered.contains(index) {
                if let value = value(after: operations[index], on: state.value) {
                    visit(State(value: value, ordered: (state.ordered + [index]).sorted()), used)
                }
            }
            for (write, count) in unknown where write.expected ?? state.value == state.value && used[write] ?? 0 < count
            {
                var more = used
                // A text never returns, so a write that expects one cannot be used twice anyway.
                if write.expected == nil || write.expected == .absent { more[write, default: 0] += 1 }
                visit(State(value: write.value, ordered: state.ordered), more)
            }
        }
        return result
    }

    /// `nil` if the operation cannot have its result on this value.
    private func value(after operation: StateHistory.Operation, on value: Value) -> Value? {
        guard operation.request.isWrite else {
            return operation.response?.entry?.text.map(Value.text) ?? .absent == value ? value : nil
        }
        let write = write(of: operation)
        let holds = write.expected ?? value == value
        if operation.error == .conflict { return holds ? nil : value }
        return holds ? write.value : nil
    }

    private func write(of operation: StateHistory.Operation) -> Write {
        let expected: Value? =
            switch operation.request.condition {
            case nil: nil
            case .absent: .absent
            case .revision(let revision): valueOfRevision[revision] ?? .text("revision \(revision)")
            }
        return Write(
            expected: expected,
            value: operation.written.map { operation.error == .unknown ? .unseen : .text($0) } ?? .absent)
    }
}
