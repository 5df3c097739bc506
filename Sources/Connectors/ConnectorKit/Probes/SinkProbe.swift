import HTTPClient
package import MQTTLink
package import Model
import Uploads

/// What `covey doctor` gives to the probe of a sink.
package struct SinkProbe: Sendable {
    /// Limit for one request, so that it ends within the time of a check.
    package static let timeout = Duration.seconds(10)

    /// The name of the check: `upload cloud`.
    package let check: String
    /// The user that runs the gateway.
    package let account: Account
    /// It has no readings.
    package var batch: NativeBatch
    /// See ``SinkContext/site``.
    package var site: String?
    /// Settings for a connection that leaves nothing at the broker, by the broker's name.
    package let brokers: [String: BrokerSettings]

    package init(check: String, account: Account, gateway: String, node: NodeID, brokers: [String: BrokerSettings]) {
        self.check = check
        self.account = account
        self.brokers = brokers
        batch = NativeBatch(node: node, gateway: gateway, log: LogID(0), base: .zero, items: [])
    }

    /// - Parameter publishers: Running connections, for a sink that needs one.
    package func sendEmptyBatch(
        to connector: some SinkConnector, place: String? = nil, proves: String = "accepts batches",
        publishers: [String: PublishLink] = [:]
    ) async -> [Finding] {
        var context = SinkContext(transport: HTTPTransport())
        context.probeLimit = Self.timeout
        context.publishers = publishers
        context.gateway = batch.gateway
        context.site = site
        let finding: Finding
        do {
            finding = self.finding(
                await (try connector.makeSink(context)).send(batch), at: place ?? connector.place, proves: proves)
        } catch {
            finding = Finding(check, .problem, "\(error)")
        }
        await context.transport.shutdown()
        return [finding]
    }

    /// For a sink that writes the file at `path`. Checks only its folder, as a reader of the file may not expect an
    /// empty batch.
    package func checkFolder(of path: String) -> Finding {
        let folder = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
        guard let ownership = Account.Ownership(of: folder) else {
            return Finding(check, .problem, "there is no folder \(folder)", remedy: "create it, or change path")
        }
        return account.has([.write, .search], on: ownership)
            ? Finding(check, .ok, "\(folder) is writable")
            : Finding(
                check, .problem, "user \(account.name) cannot write to \(folder)",
                remedy: "sudo chown \(account.name) \(folder), or change path")
    }

    private func finding(_ outcome: SendOutcome, at place: String, proves: String) -> Finding {
        switch outcome {
        case .accepted, .omitted: Finding(check, .ok, "\(place) \(proves)")
        case .partial: Finding(check, .warning, "\(place) refuses a test reading: \(outcome.failure ?? "")")
        case .refused(let reason) where ["database", "bucket"].contains(where: reason.lowercased().contains):
            // InfluxDB has the same status for an empty batch and for a URL that names no place for it.
            Finding(check, .problem, "\(place): \(reason)", remedy: "correct `url`: Guides/Uploads.md has its forms")
        case .refused(let reason), .tooLarge(let reason):
            Finding(check, .ok, "\(place) answers; it refuses a batch without readings: \(reason)")
        case .deferred(let reason): Finding(check, .ok, "\(place) \(proves); \(reason)")
        case .unavailable(let reason, _): Finding(check, .problem, "\(place): \(reason)")
        }
    }
}
