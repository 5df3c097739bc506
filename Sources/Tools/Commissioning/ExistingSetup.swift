import ConnectorKit
import Console
import Drivers
import Posix
package import Settings
package import TOMLConfiguration

/// A configuration to which `covey init` adds.
package struct ExistingSetup: Sendable {
    package let text: String
    package let configuration: GatewayConfiguration
    /// ``configuration`` with the site file.
    package let merged: GatewayConfiguration
    package let hasSiteFile: Bool

    /// `true` if the gateway's sensors are those of a site.
    package var isInSite: Bool { hasSiteFile || configuration.site?.address != nil }

    /// `nil` if the file has no settings that a person has made. Throws if it has faults. A missing password file is
    /// none, as `covey init` may be about to make it.
    package init?(path: String) throws {
        guard SetupFile(path: path).hasSettings else { return nil }
        switch GatewayConfiguration.load(path: path, files: .none) {
        case .success(let loaded): configuration = loaded
        case .failure(let faults):
            throw Failure(
                .usage, faults.lines.joined(separator: "; ") + "; correct the file, or replace it with --force")
        }
        text = ConfigurationText(try File.readText(path, limit: 4 << 20)).text
        hasSiteFile = StoredSite(configuration).hasVersions
        merged = hasSiteFile ? StoredSite(configuration).configuration : configuration
    }

    /// The configured broker at this address.
    package func broker(at address: HostPort) -> BrokerConfiguration? {
        merged.brokers.first {
            $0.address == address || $0.siteAddress == address.host && $0.address.port == address.port
                || $0.address.isLoopback && address.isLoopback && $0.address.port == address.port
        }
    }

    /// The text with the plan's name and logins, and ready for its further brokers.
    func text(changedFor plan: SetupPlan) -> String {
        var file = ConfigurationText(text)
        for (position, known) in zip(file.positions(of: "broker"), configuration.brokers) {
            guard let broker = plan.brokers.first(where: { $0.name == known.name }), let username = broker.username,
                username != known.username || broker.passwordFile != known.passwordFile
            else { continue }
            file.tables[position].set("username", to: TOMLText.quoted(username))
            if let path = broker.passwordFile { file.tables[position].set("password_file", to: TOMLText.quoted(path)) }
        }
        if configuration.brokers.count == 1, !plan.newBrokers.isEmpty { nameOnlyBroker(in: &file) }
        guard let name = plan.gateway, name != configuration.gateway.name else { return file.text }
        return file.text(namingGateway: name)
    }

    /// Elements may omit `broker` only while there is one.
    private func nameOnlyBroker(in file: inout ConfigurationText) {
        let users = [
            ("device", configuration.devices.map { $0.mqtt != nil }),
            ("upload", configuration.uploads.map { $0.target.brokerUse != nil }),
            ("notify", configuration.monitoring.notifiers.map { $0.target.broker != nil }),
        ]
        for (name, usesBroker) in users {
            for (position, uses) in zip(file.positions(of: name), usesBroker)
            where uses && !file.tables[position].has("broker") {
                file.tables[position].set("broker", to: TOMLText.quoted(configuration.brokers[0].name))
            }
        }
    }
}

extension ConfigurationText {
    /// Returns the text with this `name` in `[gateway]`. It is invalid if the file has that table in another form.
    func text(namingGateway name: String) -> String {
        guard let position = positions(of: "gateway").first else {
            return text + "\n[gateway]\nname = \(TOMLText.quoted(name))\n"
        }
        var file = self
        file.tables[position].set("name", to: TOMLText.quoted(name))
        return file.text
    }
}
