import GatewaySetup
import Logging
import SavedFiles
import Settings
package import TOMLConfiguration

extension Gateway {
    private static let configurationFile: String = "covey.toml"

    /// Returns a loader that compares the file at `path` with the configuration in use.
    func loader(for path: String) -> ConfigurationLoader {
        let copyPath = "\(files.path)/\(ConfigurationLoader.copyName)"
        return ConfigurationLoader(path: path, inUse: .init(configuration: site.files.local, path: copyPath))
    }

    /// Reports that the file at `path` is damaged, and that its last valid copy stays in use.
    package func report(_ damage: ConfigurationLoader.Damage, of path: String, copy: ConfigurationLoader.Copy) {
        let fault = "\(path) is damaged, as by a power cut"
        var remedy = "run sudo cp \(copy.path) \(path) && sudo systemctl reload covey"
        if damage == .cutOff { remedy += "; or, if you have shortened its last line, end that with a line break" }
        context.live.refuse(
            RunningConfiguration.Refusal("\(fault); its last valid copy is \(copy.path)", remedy: remedy))
        files.report(
            .lost("\(fault), and the gateway uses its last valid copy; \(remedy)"), of: Self.configurationFile)
    }

    /// Keeps the text of the configuration that this gateway uses, in the data directory and at its peers.
    package func keepCopies(of local: GatewayConfiguration) async {
        guard let text = local.file?.bytes else { return }
        // This finds damage, and spares the card a write of the same text.
        _ = await site.surroundings.onDisk { $0.files.read(ConfigurationLoader.copyName) { !$0.isEmpty } }
        files.save(text, as: ConfigurationLoader.copyName)
        files.forgetLosses(in: Self.configurationFile)
        await cluster?.configurations.use(text)
    }
}
