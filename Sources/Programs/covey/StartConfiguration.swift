import Gateway
import Glibc
import Posix
import Settings
import TOMLConfiguration

/// The configuration that `covey run` starts with: that of the file, or else the last valid one.
///
/// A mistake in the file fails a start, so that the person who restarts the service sees it. After a power cut nobody
/// is there, so the service's next attempt uses the last valid configuration.
struct StartConfiguration {
    enum Origin {
        case file
        case copyOfDamagedFile(String)
        case copyOfRefusedFile(ConfigurationFaults)
    }

    let configuration: GatewayConfiguration
    let origin: Origin

    init(path: String) throws(ConfigurationFaults) {
        // systemd keeps this folder between two attempts.
        let refusalMark: String? = getenv("RUNTIME_DIRECTORY").map { String(cString: $0) + "/start-refused" }
        let wasRefused: Bool = refusalMark.map { unlink($0) == 0 } ?? false
        let last = LastConfiguration(path: path)
        if let recovered = last.recovered() {
            configuration = recovered.configuration
            origin = .copyOfDamagedFile(recovered.copy)
            return
        }
        // A missing certificate only stops its own link, so missing files are notes here. `covey check` reports them as
        // faults.
        switch GatewayConfiguration.load(path: path, files: .note) {
        case .success(let loaded):
            configuration = loaded
            origin = .file
        case .failure(let faults):
            guard wasRefused, let recovered = last.recovered(always: true) else {
                if let refusalMark { try? File.replace(refusalMark, with: []) }
                throw faults
            }
            configuration = recovered.configuration
            origin = .copyOfRefusedFile(faults)
        }
    }
}
