import GatewaySetup
import GatewayLog
import Decoders
import Drivers
import TOMLConfiguration
import Environment
import GatewayCore
import Supervision

extension BrokerService {
    /// Creates announced devices and subscribes to their topics, until the task is cancelled. A device sends its first
    /// value right after its announcement, so the subscription does not wait for the disk.
    func followAnnouncements(for devices: DeviceService) async throws {
        let unsaved = Mailbox<Void>(capacity: 1, overflow: .dropNewest)
        async let _ = saveAnnouncements(unsaved)
        while try await discoveryLinks.arrivals.next(upTo: 1) != nil {
            let start = context.clock.now
            let (changed, rejected) = discoveryLinks.apply()
            if !changed.isEmpty {
                await readAnnounced(at: changed, devices)
                unsaved.offer(())
            }
            // Each round makes all routes anew. A flood of announcements must not take more than half of a processor.
            let pause = min(start.duration(to: context.clock.now), .seconds(1))
            await devices.countUnrouted(rejected)
            try await context.clock.sleep(for: pause)
        }
    }

    private func saveAnnouncements(_ unsaved: Mailbox<Void>) async throws {
        while try await unsaved.next(upTo: 1) != nil {
            // Announcements come in bursts. A stop ends the pauses, and the last ones are saved at once.
            try? await context.clock.sleep(for: .milliseconds(300))
            saveAnnounced()
            // A device that keeps changing its announcement must not wear out the card.
            do { try await context.clock.sleep(for: .seconds(5)) } catch { return saveAnnounced() }
        }
    }

    private func saveAnnounced() {
        discoveryLinks.save()
        links.saveFilters()
    }

    private func readAnnounced(at brokers: Set<String>, _ devices: DeviceService) async {
        await reloadLock.enter()
        defer { reloadLock.leave() }
        let current = context.configuration
        for device in current.devices {
            guard let source = device.mqtt, let discovery = source.discovery, !source.onlyDescribes else { continue }
            let catalog = discoveryLinks.catalog(discovery, at: source.broker)
            for name in Set(current.unreadFeeds(of: catalog, at: source.broker).map(\.device)) {
                do { _ = try devices.device(named: name, of: device) } catch {
                    context.log.rejection(of: Ledger.unrouted, error)
                }
            }
        }
        var report = ReloadReport()
        await connect(
            current.brokers.filter { brokers.contains($0.feed) && current.reads(from: $0.name) }, in: current,
            isUrgent: true, &report)
        report.logFailures(as: "announced devices", to: context.logger)
    }
}
