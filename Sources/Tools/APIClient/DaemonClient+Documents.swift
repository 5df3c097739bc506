package import APIDocuments
import Console
package import Model

// The documents that several commands need.
extension DaemonClient {
    package func status() throws -> StatusDocument { try document("/v1/status") }
    package func devices() throws -> [DeviceDocument] { try document("/v1/devices") }
    package func uploads() throws -> [UploadDocument] { try document("/v1/uploads") }
    package func peers() throws -> [PeerDocument] { try document("/v1/peers") }
    package func site() throws -> SiteDocument { try document("/v1/site") }
    package func relays() throws -> RelaysDocument { try document("/v1/relays") }
    package func rules() throws -> RulesDocument { try document("/v1/rules") }

    /// Makes the gateway read `covey.toml` again, and waits for that. Throws if it refuses the file.
    package func reload() throws -> ReloadDocument {
        // Each changed connection may take some seconds to close.
        let answer = try DaemonClient(path: path, timeout: .seconds(300)).exchange("POST", "/v1/reload")
        guard let faults = answer.error?.faults else { return try answer.document() }
        throw Failure(.unhealthy, printable("the gateway refuses the file: " + faults.joined(separator: "; ")))
    }
}

extension DocumentValue {
    /// Throws an error for people if the answer is not this document.
    package init(answer: JSONValue?) throws {
        do { try self.init(reading: answer ?? .null) } catch {
            throw Failure(.noDaemon, "the program at this socket is not a covey gateway, or a later version: \(error)")
        }
    }
}
