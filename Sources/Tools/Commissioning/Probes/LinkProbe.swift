package import MQTTLink
import Model

extension IngestLink {
    /// Runs the link until `ends` has an element, or until `limit`. Returns the fault of settings that cannot work.
    package func run(until ends: AsyncStream<Void>, within limit: Duration) async -> String? {
        await Commissioning.run(until: ends, within: limit) { try await self.run(heartbeat: {}) }
    }
}

/// Removes the session of a client. With MQTT 3.1.1 a session has no expiry, and a connection without one removes it.
package func endSession(_ settings: BrokerSettings) async {
    let (ends, end) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let link = PublishLink(settings: settings, presence: nil, seed: 0) { event in
        if case .connecting = event { return }
        end.yield()
    }
    _ = await run(until: ends, within: settings.reconnect.connectTimeout) { try await link.run(heartbeat: {}) }
}

private func run(
    until ends: AsyncStream<Void>, within limit: Duration, _ link: @escaping @Sendable () async throws -> Void
) async -> String? {
    await withTaskGroup(of: String?.self) { group in
        group.addTask {
            do { try await link() } catch { return "\(error)" }
            return nil
        }
        group.addTask {
            for await _ in ends { break }
            return nil
        }
        group.addTask {
            try? await Task.sleep(for: limit)
            return nil
        }
        let failure = await group.next() ?? nil
        group.cancelAll()
        return failure
    }
}
