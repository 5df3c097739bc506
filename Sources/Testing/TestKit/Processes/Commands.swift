/// Starts a program of the `PATH`, which ends with this process.
package func background(_ command: [String]) throws -> ChildProcess {
    try ChildProcess(MosquittoBroker.killWithParent[0], MosquittoBroker.killWithParent.dropFirst() + command)
}

/// Runs a program of the `PATH` and returns its lines. Throws them if it fails.
@discardableResult
package func output(of command: [String]) async throws -> String {
    let process = try background(command)
    let ending = await process.waitForExit()
    let text = process.log.filter { !$0.isEmpty }.joined(separator: "\n")
    guard ending == .exited(0) else { throw ChildFailure(description: "\(command.joined(separator: " ")): \(text)") }
    return text
}

/// A command that fails for an HTTP error, and prints the body in any case.
package func curl(_ arguments: String...) -> [String] {
    ["curl", "--silent", "--show-error", "--fail-with-body", "--noproxy", "*", "--write-out", "\\n"] + arguments
}
