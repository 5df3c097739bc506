import Logging
import Environment
import Devices
import GatewaySetup
import Model
import Supervision
import SupervisionCore
import TOMLConfiguration

extension DeviceService {
    /// Adds the new devices. Call it before the brokers get their topics.
    func beginReload(_ steps: ReloadSteps, _ report: inout ReloadReport) async {
        roster.setHasDerivedSeries(!steps.new.monitoring.derived.isEmpty)
        await supervisor.replace(
            steps.patternDrivers.stopped.compactMap(localChild), with: [], under: "devices", &report)
        for device in steps.patternDrivers.stopped { context.directory.setFailure(nil, of: device.id) }
        await addDevices(steps.namedDevices, &report)
    }

    /// Changes and removes devices. Call it when no message of a former topic can arrive any more.
    func finishReload(_ steps: ReloadSteps, _ report: inout ReloadReport) async {
        let lines = await exchangeLines(steps, &report)
        for (id, entry) in context.directory.all where !lines.contains(id) {
            switch steps.change(of: id, configuredAs: entry.pattern) {
            case .none: break
            case .policy(let device): await limit(id, to: device, &report)
            case .all(let device): await alter(id, to: device, &report)
            case .removed: await remove(id, &report)
            }
        }
        await supervisor.replace(
            [], with: steps.patternDrivers.started.compactMap(localChild), under: "devices", &report)
    }

    /// Changes the GPIO inputs, and returns their ids. All release their lines before any requests one, as a line may
    /// pass to another device. An input that waits after a failure is tried again at once.
    private func exchangeLines(_ steps: ReloadSteps, _ report: inout ReloadReport) async -> [DeviceID] {
        let inputs = (steps.old.devices + steps.new.devices).filter(\.isGPIOInput)
        let ids = Set(inputs.compactMap { DeviceID(validating: $0.id) }).sorted()
        let children = await supervisor.tree()["devices"]
        var stopped: [DeviceID] = []
        for id in ids {
            guard let pattern = context.directory[id]?.pattern else { continue }
            var needsStart = children?[id.rawValue]?.state != .running
            switch steps.change(of: id, configuredAs: pattern) {
            case .none: break
            case .policy(let device):
                await limit(id, to: device, &report)
            case .all(let device):
                await adopt(id, device)
                report.done.append("device \(id) has changed")
                needsStart = true
            case .removed:
                await remove(id, &report)
                needsStart = false
            }
            guard needsStart else { continue }
            await stop(id, &report)
            stopped.append(id)
        }
        await meters.save()
        for id in stopped { await start(id, &report) }
        return ids
    }

    private func addDevices(_ devices: [DeviceConfiguration], _ report: inout ReloadReport) async {
        for device in devices {
            guard let id = DeviceID(validating: device.id), context.directory[id] == nil else { continue }
            guard roster.register(id) else {
                report.failures.append(roster.rejection(of: id).detail)
                continue
            }
            context.directory.place(id, device, now: context.clock.now)
            if !device.isGPIOInput { await start(id, &report) }
            report.done.append("device \(id) is new")
        }
    }

    /// Changes the limits without a restart of the driver, which would miss edges of a GPIO line.
    private func limit(_ id: DeviceID, to new: DeviceConfiguration, _ report: inout ReloadReport) async {
        await adopt(id, new)
        report.done.append("device \(id) has other limits")
    }

    private func adopt(_ id: DeviceID, _ new: DeviceConfiguration) async {
        await meters.prepare(for: new)
        await context.directory[id]?.device.adopt(new.policy, now: context.clock.now)
        context.directory.place(id, new, now: context.clock.now)
    }

    private func alter(_ id: DeviceID, to new: DeviceConfiguration, _ report: inout ReloadReport) async {
        await adopt(id, new)
        await stop(id, &report)
        await start(id, &report)
        report.done.append("device \(id) has changed")
    }

    private func remove(_ id: DeviceID, _ report: inout ReloadReport) async {
        await stop(id, &report)
        // Samples that its driver has sent are still processed.
        await mailboxes.close(id)
        context.directory.remove(id)
        roster.remove(id)
        report.done.append("device \(id) is gone; what it sent stays")
    }

    private func start(_ id: DeviceID, _ report: inout ReloadReport) async {
        guard let spec = deviceChild(id) else { return }
        do {
            try await supervisor.add(spec, under: ["devices"])
        } catch {
            report.failures.append("device \(id) cannot be started: \(error)")
        }
    }

    private func stop(_ id: DeviceID, _ report: inout ReloadReport) async {
        do {
            try await supervisor.remove(id.rawValue, under: ["devices"])
        } catch {
            // The device has just been found, and discovery has not started it yet. It will start with the new
            // configuration.
            context.logger.debug("device \(id) has no child to stop: \(error)")
        }
    }
}
