// Pure.
import Rules
package import TOMLConfiguration

/// Refuses a configuration with protections while a gateway that does not know them is in the cluster. That one would
/// keep its earlier configuration, and switch the relay without them.
package struct UpgradeCheck {
    /// The names of those gateways, also of dead ones.
    private let outdated: [String]

    /// The names of those that know only one login of sensors.
    private let withOneLogin: [String]

    package init(outdated: [String], withOneLogin: [String] = []) {
        self.outdated = outdated
        self.withOneLogin = withOneLogin
    }

    /// Why a new login of sensors must wait; `nil` if it need not.
    package var refusalOfLogins: String? { UpgradeCheck(outdated: withOneLogin).refusal(of: "a new login of sensors") }

    /// Returns why the site file must wait; `nil` if it need not.
    package func refusal(ofSiteFileIn new: GatewayConfiguration) -> String? {
        let rules = new.monitoring
        let alarms = rules.alarms.filter { $0.hasConditions || !$0.except.isEmpty || !$0.limitKeys.isEmpty }
        let elements =
            new.devices.filter { !$0.protections.isEmpty }.map { ElementName("device", $0.id) }
            + rules.controls.filter { $0.devices.count > 1 }.map { ElementName("control", $0.name) }
            + alarms.map { ElementName("alarm", $0.name) }
            + rules.derived.filter(\.function.toleratesGaps).map { ElementName("derived", $0.name) }
        return elements.first(where: new.siteElements.contains).flatMap { refusal(of: "the keys of \($0)") }
    }

    /// Returns why a reload must wait; `nil` if it need not.
    package func refusal(ofReloadFrom old: GatewayConfiguration, to new: GatewayConfiguration) -> String? {
        let known = Set(old.protectedGroups.joined())
        return new.protectedGroups.joined().first { !known.contains($0) }.flatMap { device in
            refusal(of: "the protections of relay \(device)").map {
                $0 + " (or write exclusive = true, if no other gateway has the relay)"
            }
        }
    }

    private func refusal(of subject: String) -> String? {
        guard !outdated.isEmpty else { return nil }
        return "Covey on \(outdated.joined(separator: ", ")) is too old for \(subject): upgrade all gateways first"
    }
}
