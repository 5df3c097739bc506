import APIClient
import APIDocuments
import Catalogue
import Glibc
import Model

/// The names of states for tables on a terminal. A pipe gets `true` and `false`, which scripts compare.
final class StateLabels {
    private let client: DaemonClient?
    /// The declared names, by `DEVICE/METRIC`. The gateway is asked when a table has its first boolean.
    private lazy var declared: [String: StateNames] = {
        let meanings: [MeaningDocument] = (try? client?.document("/v1/catalogue")) ?? []
        let pairs = meanings.compactMap { meaning in
            meaning.flagWords.flatMap(StateNames.init).map { ("\(meaning.device)/\(meaning.metric)", $0) }
        }
        return Dictionary(pairs) { $1 }
    }()

    /// Returns `nil` unless the output goes to a terminal.
    ///
    /// - Parameter client: `nil` without a running gateway.
    init?(asking client: DaemonClient?) {
        guard isatty(STDOUT_FILENO) == 1 else { return nil }
        self.client = client
    }

    func states(of device: String, _ metric: String) -> StateNames {
        let names = declared["\(device)/\(metric)"]
        return StateNames(of: metric, declared: names?.titles == StateNames.plain.titles ? nil : names)
    }
}
