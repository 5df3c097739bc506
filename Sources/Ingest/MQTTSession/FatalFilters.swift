// Pure.

/// Finds the filters for which a broker ends the connection in place of an answer, as mosquitto does for `$share`.
///
/// When two connections in a row have ended with unanswered requests, the filters of those are *suspects*. Suspects are
/// requested last, and one at a time; an answer clears one. A suspect is *fatal* once two connections have ended at its
/// request after they had answered another. So a broker that ends every connection makes no filter fatal.
struct FatalFilters: Sendable {
    private struct Suspect {
        /// Connections that have ended at its request.
        var ends = 0
        /// Those of them that had answered another request.
        var proofs = 0
        /// The calls of ``retry(_:)`` until it gets another chance.
        var wait = 0
    }

    private static let endsOfSuspicion = 2
    private static let proofsOfGuilt = 2
    /// With a call of ``retry(_:)`` every ten minutes, the pause doubles from an hour to about a day.
    private static let firstWait = 6
    private static let mostDoublings = 5

    private var suspects: [String: Suspect] = [:]
    private var endsInRow = 0

    func isSuspect(_ filter: String) -> Bool { suspects[filter] != nil }
    func isFatal(_ filter: String) -> Bool { suspects[filter]?.wait ?? 0 > 0 }

    /// Suspects with a higher rank are requested later.
    func rank(of filter: String) -> Int { suspects[filter]?.ends ?? 0 }

    mutating func answered(_ filters: [String]) {
        guard !suspects.isEmpty else { return }
        for filter in filters { suspects[filter] = nil }
    }

    /// - Parameter hasAnswered: `true` if the broker has answered a request on this connection.
    mutating func connectionEnded(unanswered: [String], hasAnswered: Bool) {
        endsInRow = unanswered.isEmpty ? 0 : endsInRow + 1
        guard unanswered.count == 1, var suspect = suspects[unanswered[0]] else {
            for filter in unanswered where endsInRow >= Self.endsOfSuspicion && !isSuspect(filter) {
                suspects[filter] = Suspect()
            }
            return
        }
        suspect.ends += 1
        if hasAnswered { suspect.proofs += 1 }
        if hasAnswered, suspect.proofs >= Self.proofsOfGuilt {
            suspect.wait = Self.firstWait << min(suspect.proofs - Self.proofsOfGuilt, Self.mostDoublings)
        }
        suspects[unanswered[0]] = suspect
    }

    /// Each try of a fatal filter costs the connection, so only some calls allow one.
    mutating func retry(_ filters: [String]) {
        for filter in filters where isFatal(filter) { suspects[filter]?.wait -= 1 }
    }
}
