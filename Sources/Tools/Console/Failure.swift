import Glibc

/// An error that ends a command: a message for the user and an exit code for scripts.
package struct Failure: Error, Hashable {
    package enum Code: Int32 {
        case unhealthy = 1
        case usage = 2
        case noDaemon = 3
    }

    package let code: Code
    package let message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }
}

/// Prints `covey: …` to standard error: wrapped on a terminal, otherwise on one line.
package func printMessage(_ message: String) {
    Progress.clear()
    let lines = Terminal.width(of: STDERR_FILENO).map { hanging("covey: ", message, to: max($0, 40)) }
    for line in lines ?? ["covey: " + printable(message)] { writeError(line + "\n") }
}

/// Writes to standard error. Errors are ignored, because there is no other place to report them.
package func writeError(_ text: String) {
    let bytes = Array(text.utf8)
    _ = write(STDERR_FILENO, bytes, bytes.count)
}
