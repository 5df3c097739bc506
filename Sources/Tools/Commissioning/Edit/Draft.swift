import Console
import Glibc
import Posix
import Settings

/// The text of `covey edit`. It lies beside `covey.toml` until it is applied, so that neither an error nor a lost
/// connection costs any of it.
package struct Draft: ~Copyable {
    package let path: String
    /// The path of the text with which the draft began.
    private let basePath: String
    private let lock: CInt

    /// Throws while another process has the draft.
    package init(of configuration: String) throws {
        let stem = configuration.dropLast(configuration.hasSuffix(".toml") ? 5 : 0)
        let descriptor = open(Paths.folder(of: configuration), O_RDONLY | O_CLOEXEC)
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK else {
            close(descriptor)
            throw Failure(.unhealthy, "another covey edit runs on this board: close its editor first")
        }
        path = stem + ".draft.toml"
        basePath = stem + ".draft.base"
        lock = descriptor
    }

    deinit { close(lock) }

    package var text: String { get throws { try StoredConfiguration.text(at: path) } }

    /// `true` if it has changes that were never applied.
    package var hasChanges: Bool {
        File.exists(path) && (try? text) ?? "" != (try? StoredConfiguration.text(at: basePath))
    }

    package func isBased(on text: String) -> Bool { (try? StoredConfiguration.text(at: basePath)) == text }

    /// Replaces the draft. Returns the path that keeps the previous one, if that had changes.
    package func begin(with text: String) throws -> String? {
        if !hasChanges { unlink(path) }
        let kept = try SetupFile(path: path).write(text)
        try SetupFile(path: basePath).write(secret: text)
        return kept
    }

    package func remove() {
        unlink(path)
        unlink(basePath)
    }
}
