/// MQTT protocol version. Raw values are those of the configuration.
package enum MQTTVersion: String, Hashable, Sendable, CaseIterable {
    /// Version 5, or 3.1.1 if the broker refuses version 5.
    case automatic = "auto"
    case version5 = "5"
    case version311 = "3.1.1"
}

extension MQTTVersion: CustomStringConvertible {
    package var description: String { self == .automatic ? "MQTT" : "MQTT \(rawValue)" }
}

/// Files with which a TLS client verifies the server and identifies itself. Verification cannot be switched off.
package struct TLSFiles: Hashable, Sendable {
    /// PEM file with the trusted certificate authorities; `nil` for those of the system.
    package var caFile: String?
    /// PEM files with the client's certificate and its key: both or neither.
    package var certFile: String?
    package var keyFile: String?

    package init(caFile: String? = nil, certFile: String? = nil, keyFile: String? = nil) {
        self.caFile = caFile
        self.certFile = certFile
        self.keyFile = keyFile
    }
}
