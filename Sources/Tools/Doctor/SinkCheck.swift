import BrokerSinks
package import Commissioning
import Gateway
import GatewayRuntime
import Glibc
import HTTPClient
import MQTTLink
import Model
package import TOMLConfiguration
import Uploads

/// Sends a batch without readings to a sink, so that nothing is stored there.
package struct SinkCheck: Sendable {
    package let upload: UploadConfiguration
    package let configuration: GatewayConfiguration
    /// The user that runs the gateway.
    package let account: Account

    package init(upload: UploadConfiguration, configuration: GatewayConfiguration, account: Account) {
        self.upload = upload
        self.configuration = configuration
        self.account = account
    }

    /// Limit for one request, so that it ends within the time of a check.
    private static let timeout = Duration.seconds(10)

    private var name: String { "upload \(upload.name)" }

    package var check: Check {
        Check(name) {
            switch upload.target {
            case .http, .postgres, .kafka: await sendEmptyBatch()
            // The check of their broker covers them. A message would change what the receiver shows.
            case .homeAssistant, .sparkplug: []
            case .mqtt(let target): await finding(target)
            case .file(let target): [finding(target)]
            }
        }
    }

    private var batch: NativeBatch {
        NativeBatch(
            node: configuration.gateway.node ?? NodeID(high: 0, low: 0), gateway: configuration.gateway.name,
            log: LogID(0), base: .zero, items: [])
    }

    private func sendEmptyBatch() async -> [Finding] {
        let transport = HTTPTransport()
        do {
            let outcome = try await upload.target.makeSink(transport: transport, limit: Self.timeout)?.send(batch)
            await transport.shutdown()
            return outcome.map { [finding($0, at: upload.target.place)] } ?? []
        } catch {
            return [Finding(name, .problem, "\(error)")]
        }
    }

    private func finding(_ target: UploadConfiguration.MQTTTarget) async -> [Finding] {
        guard let broker = configuration.brokers.first(where: { $0.name == target.broker }) else { return [] }
        let settings = broker.probe(clientID: probeClientID(), timeout: Self.timeout / 2)
        let (states, state) = AsyncStream.makeStream(of: String?.self, bufferingPolicy: .bufferingOldest(1))
        let link = PublishLink(settings: settings, presence: nil, seed: 0) { event in
            switch event {
            case .connected: state.yield(nil)
            case .disconnected(let failure, _): state.yield(failure.message)
            default: break
            }
        }
        let running = Task {
            do { try await link.run(heartbeat: {}) } catch { state.yield("\(error)") }
        }
        defer { running.cancel() }
        for await failure in states {
            if let failure { return [Finding(name, .problem, failure)] }
            break
        }
        do {
            let sink = try MQTTSink(topic: target.topic) { topic, payload in
                await link.publish(topic: topic, payload: payload).outcome(
                    of: topic, needsSubscriber: target.needsSubscriber)
            }
            return [finding(await sink.send(batch), at: "broker \(broker.name)")]
        } catch {
            return [Finding(name, .problem, "\(error)")]
        }
    }

    /// Checks the folder only, because the receiver of the file may not expect an empty batch.
    private func finding(_ target: UploadConfiguration.FileTarget) -> Finding {
        let folder = String(target.path[..<(target.path.lastIndex(of: "/") ?? target.path.startIndex)])
        guard let ownership = Account.Ownership(of: folder) else {
            return Finding(name, .problem, "there is no folder \(folder)", remedy: "create it, or change path")
        }
        return account.has([.write, .search], on: ownership)
            ? Finding(name, .ok, "\(folder) is writable")
            : Finding(
                name, .problem, "user \(account.name) cannot write to \(folder)",
                remedy: "sudo chown \(account.name) \(folder), or change path")
    }

    private func finding(_ outcome: SendOutcome, at place: String) -> Finding {
        switch outcome {
        case .accepted, .omitted: Finding(name, .ok, "\(place) accepts batches")
        case .refused(let reason):
            Finding(name, .ok, "\(place) answers; it refuses a batch without readings: \(reason)")
        case .unavailable(let reason, _): Finding(name, .problem, "\(place): \(reason)")
        }
    }
}
