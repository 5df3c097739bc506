import Console
import Glibc

/// Questions on the terminal. Without one, or if everything is accepted, each answer is the default.
struct Dialog {
    let isOpen: Bool

    /// Passes the answer to `accept`, unless it is empty. Asks again if `accept` throws a ``Failure``.
    func ask(_ question: String, accept: (String) async throws -> Void) async throws {
        while let answer = answer(to: question) {
            do { return try await accept(answer) } catch let failure as Failure { printMessage(failure.message) }
        }
    }

    /// `true` unless the answer is no.
    func confirm(_ question: String) -> Bool {
        guard let answer = answer(to: question + " [Y/n]") else { return true }
        return !["n", "no"].contains(answer.lowercased())
    }

    /// `nil` for an empty answer, and at the end of the input.
    private func answer(to question: String) -> String? {
        guard isOpen else { return nil }
        Progress.clear()
        writeError(printable(question) + " ")
        let answer = readLine()?.drop { $0 == " " } ?? ""
        return answer.isEmpty ? nil : String(answer)
    }
}
