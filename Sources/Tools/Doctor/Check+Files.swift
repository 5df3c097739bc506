import ConnectorKit
import Glibc
import SavedFiles

extension Check {
    /// Reads the files of the data directory anew, so it also finds damage that a running gateway has not met yet.
    static func files(in directory: String) -> Check {
        Check("files") {
            // The check of the storage reports a directory that is missing or closed.
            guard access(directory, R_OK | X_OK) == 0, access(directory + "/site", R_OK) == 0 || errno == ENOENT else {
                return []
            }
            let files = DataDirectory(visiting: directory).inspect()
            let findings: [Finding] = files.compactMap { file in
                switch file.verdict {
                case .sound: nil
                case .lost(let text) where file.kind.worth == .irreplaceable:
                    Finding("files", .problem, text, remedy: file.kind.remedy)
                case .repairable(let text), .lost(let text):
                    Finding(
                        "files", .warning, text,
                        remedy: "the next start of the gateway repairs it; plan to replace the card")
                }
            }
            guard findings.isEmpty, !files.isEmpty else { return findings }
            return [Finding("files", .ok, "the files beside the ring are intact")]
        }
    }
}
