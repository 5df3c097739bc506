import SharedState

extension StateProperty {
    /// Writes merge by the rules of `Convergent`: only written texts are read, a text that a replica has replaced
    /// does not return, sets keep every insertion that no removal has seen, and counters have the sum.
    ///
    /// A key must be used as only one kind of value, and only texts may be deleted.
    public static let merging = StateProperty("merging") { history in
        for (key, operations) in history.byKey {
            let final = history.final.first?.first { $0.key == key }
            if let fault = textFault(operations, final) ?? setFault(operations, final)
                ?? counterFault(operations, final)
            {
                return fault
            }
        }
        return nil
    }

    private typealias Operation = StateHistory.Operation

    private static func textFault(_ operations: [Operation], _ final: StateEntry?) -> String? {
        var written: Set<String> = []
        var returned: [String: String] = [:]
        var replaces = [String?](repeating: nil, count: operations.count)
        var replacedAt: [[String]: Duration] = [:]
        for (time, isEnd, index) in operations.events {
            let operation = operations[index]
            if !isEnd, operation.mayHaveEffect {
                if let text = operation.written { written.insert(text) }
                if returned[operation.replica] != operation.written { replaces[index] = returned[operation.replica] }
            }
            guard isEnd, let response = operation.response else { continue }
            if let old = replaces[index] {
                replacedAt[[operation.replica, old]] = replacedAt[[operation.replica, old]] ?? time
                if !operation.mayBeLost, final?.text == old { return "\(old) remains after \(operation.summary)" }
            }
            guard let text = response.entry?.text else { continue }
            guard written.contains(text) else { return "nobody wrote the result of \(operation.summary)" }
            if let since = replacedAt[[operation.replica, text]], since < operation.time.lowerBound {
                return "\(operation.summary) was replaced there before"
            }
            returned[operation.replica] = text
        }
        guard final == nil, let last = operations.last(where: { $0.written != nil && isKept($0) }) else { return nil }
        let isDeleted = operations.contains {
            $0.request.operation == .delete && $0.time.upperBound >= last.time.lowerBound
        }
        return isDeleted ? nil : "the key has no value after \(last.summary)"
    }

    private static func setFault(_ operations: [Operation], _ final: StateEntry?) -> String? {
        let elements: Set<String> = if case .set(let all) = final?.value { Set(all) } else { [] }
        let writes = Dictionary(grouping: operations.filter(\.mayHaveEffect), by: \.request.operation)
        for insertion in operations where isKept(insertion) {
            guard case .insert(let element) = insertion.request.operation else { continue }
            let removals = writes[.remove(element)] ?? []
            if removals.isEmpty, !elements.contains(element) { return "the set lacks \(element)" }
            let isRemoved = removals.contains {
                isKept($0) && $0.replica == insertion.replica && $0.time.lowerBound > insertion.time.upperBound
            }
            if isRemoved, elements.contains(element) { return "\(element) is back in the set" }
        }
        return elements.sorted().first { writes[.insert($0)] == nil }.map { "nobody inserted \($0)" }
    }

    private static func counterFault(_ operations: [Operation], _ final: StateEntry?) -> String? {
        var least = Int64(0)
        var most = Int64(0)
        for operation in operations where operation.mayHaveEffect {
            guard case .add(let amount) = operation.request.operation else { continue }
            least += isKept(operation) ? amount : min(amount, 0)
            most += isKept(operation) ? amount : max(amount, 0)
        }
        let sum: Int64 = if case .counter(let sum) = final?.value { sum } else { 0 }
        return (least...most).contains(sum) ? nil : "the counter ends at \(sum), not within \(least)...\(most)"
    }

    private static func isKept(_ operation: Operation) -> Bool { operation.error == nil && !operation.mayBeLost }
}
