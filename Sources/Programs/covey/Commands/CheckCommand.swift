import ArgumentParser
import Commissioning
import ConnectorKit
import Console
import Doctor
import Gateway
import HTTPClient
import Model
import RingLog
import Settings
import TOMLConfiguration

struct CheckCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "check", abstract: "Check a configuration file for errors.",
        discussion: "Prints each error with its line, and exits with 1 if there is any. Warnings go to standard error.")

    @OptionGroup var file: ConfigurationOptions

    @Flag(help: "Print the configuration with every default written out.")
    var show = false

    @Flag(help: "The file is a site file.")
    var site = false

    /// The exit code stays 0, as the service may have further groups, which this command cannot see.
    private static let unreadableVerdict: String = "the file is valid, but the service cannot read all that it names"

    func validate() throws {
        if site, show { throw ValidationError("--show is for the configuration of a gateway, not for a site file") }
        if site, !file.isGiven { throw ValidationError("name the file: covey check --site site.toml") }
    }

    func run() throws {
        let config = file.path
        let output = Output()
        if site { return try checkSiteFile(config, output) }
        switch Self.load(config) {
        case .failure(let faults):
            for line in faults.lines { try output.line(printable(line)) }
            try output.flush()
            throw ExitCode(Failure.Code.unhealthy.rawValue)
        case .success(let configuration):
            for note in configuration.notes { printMessage(note.text(path: config)) }
            for warning in configuration.accessWarnings { printMessage(printable("\(config): \(warning)")) }
            for warning in configuration.monitoring.alarmsWithoutNotifier() {
                printMessage(printable("\(config): \(warning.text): \(warning.remedy)"))
            }
            if let fault = configuration.api.listenerFault {
                try output.line(printable("\(config): \(fault)"))
                try output.flush()
                throw ExitCode(Failure.Code.unhealthy.rawValue)
            }
            let unreadable = unreadableFiles(of: configuration, at: config).map { finding in
                printable("\(config): \(finding.text)" + (finding.remedy.map { ": " + $0 } ?? ""))
            }
            for line in unreadable { printMessage(line) }
            if show {
                try output.write(GatewayConfiguration.describe(SettingsFile(path: config)))
            } else {
                try output.line("\(config): " + (unreadable.isEmpty ? "no errors" : Self.unreadableVerdict))
                for sentence in configuration.advice + configuration.installationAdvice { try output.line(sentence) }
                for condition in configuration.expiringCertificates(at: wallNow()) {
                    try output.line(printable(condition.text))
                }
                for line in Self.capacity(configuration.ringSizeOnDisk) + configuration.trafficEstimates {
                    try output.line(line)
                }
            }
            try output.flush()
        }
    }

    /// Adds the site file of the gateway's data directory, if there is one and this user may read it.
    private static func load(_ path: String) -> Result<GatewayConfiguration, ConfigurationErrors> {
        GatewayConfiguration.load(path: path, inspect: { ClusterFiles.inspect($0) }).flatMap { local in
            // A gateway takes an empty file for a damaged one, and keeps its last configuration.
            if local.file?.bytes.isEmpty == true {
                let fault = Diagnostic(
                    line: 1, column: 1, message: "the file is empty", suggestion: ConfigurationLoader.advice)
                return .failure(ConfigurationErrors(path: path, errors: [fault]))
            }
            if let faults = ConfigurationErrors(path: path, notes: local.notes) { return .failure(faults) }
            let resolution = SiteStore.resolution(of: local)
            if let faults = resolution.refused.first?.faults ?? resolution.toleratedFaults { return .failure(faults) }
            let missing = ConfigurationErrors(path: path, missing: resolution.configuration.missingNames)
            return missing.map { .failure($0) } ?? .success(resolution.configuration)
        }
    }

    private func checkSiteFile(_ path: String, _ output: Output) throws {
        let (lines, isValid): ([String], Bool)
        do throws(ConfigurationErrors) {
            let configuration = try SiteBundle(path: path).configuration
            if let faults = ConfigurationErrors(path: path, notes: configuration.siteNotes) { throw faults }
            // A board's `covey.toml` may have them. `covey site apply` knows.
            for note in configuration.siteNotes + configuration.missingSiteNames.map(\.fault) {
                printMessage(note.text(path: path))
            }
            lines = ["\(path): no errors"] + configuration.trafficEstimates
            isValid = true
        } catch {
            (lines, isValid) = (error.lines, false)
        }
        for line in lines { try output.line(printable(line)) }
        try output.flush()
        if !isValid { throw ExitCode(Failure.Code.unhealthy.rawValue) }
    }

    /// States how long the ring can store readings while no sink is reachable, at some rates.
    private static func capacity(_ ring: ByteCount) -> [String] {
        ["while nothing can be uploaded, a ring of \(ring) holds new readings for about"]
            + [1, 10, 100, 1000].map { rate in
                let hours = RingCapacity.hours(ringBytes: Int(ring.rawValue), readingsPerSecond: Double(rate))
                return "  \(Int(hours.rounded())) h at \(rate) reading\(rate == 1 ? "" : "s") per second"
            }
    }
}
