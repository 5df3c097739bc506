import Gateway
import Glibc
import Posix
import Settings
import TOMLConfiguration

/// The configuration that `covey run` starts with: that of the file, or else the last valid one.
///
/// A mistake in the file fails a start, so that the person who restarts the service sees it. After a power cut nobody
/// is there, so the service's next attempt uses the last valid configuration.
///
/// A damaged file is replaced at once: one that is missing or empty, has zeros, or is its last version cut off within a
/// line. Outside of the service, the copy must be in the default `data_dir`, or in one that the file still names.
struct StartConfiguration {
    enum Origin {
        case file
        case copyOfDamagedFile(ConfigurationLoader.Damage, ConfigurationLoader.Copy)
        case copyOfRefusedFile(ConfigurationErrors)
    }

    let configuration: GatewayConfiguration
    let origin: Origin

    init(path: String) throws(ConfigurationErrors) {
        // systemd keeps this folder between two attempts.
        let refusalMark = getenv("RUNTIME_DIRECTORY").map { String(cString: $0) + "/start-refused" }
        let wasRefused = refusalMark.map { unlink($0) == 0 } ?? false
        let loader = ConfigurationLoader(path: path)
        // A missing certificate only stops its own link, so missing files are notes here. `covey check` reports them as
        // faults.
        switch loader.load(files: .note) {
        case .valid(let loaded):
            configuration = loaded
            origin = .file
        case .damaged(let damage, let copy):
            configuration = copy.configuration
            origin = .copyOfDamagedFile(damage, copy)
        case .invalid(let faults):
            guard wasRefused, let copy = loader.copy else {
                if let refusalMark { try? File.replace(refusalMark, with: []) }
                throw faults
            }
            configuration = copy.configuration
            origin = .copyOfRefusedFile(faults)
        }
    }
}
