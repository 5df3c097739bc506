import ConnectorKit
import HTTPClient
import Model
import TOMLConfiguration

extension Check {
    /// It has no finding while all are valid for long.
    static func certificates(of configuration: GatewayConfiguration) -> Check {
        Check("certificates") {
            configuration.expiringCertificates(at: wallNow()).map {
                Finding("certificates", .warning, $0.text, remedy: ConditionKind.certificateExpiring.remedy)
            }
        }
    }
}
