import APIDocuments
import Environment
import GatewayCore
import GatewayLog
import GatewaySetup
import HTTPAPI
import Logging
import MQTTLink
import Model
import Posix
package import Settings
import Supervision
import Synchronization
import TOMLConfiguration

/// Applies a changed configuration while the gateway runs. Unchanged parts keep their connections, GPIO lines and
/// counts.
extension Gateway {
    /// Applies the file at `path`. If that has faults or is damaged, nothing changes: the reason is logged,
    /// and `covey status` shows it until a reload succeeds.
    ///
    /// - Returns: The reasons why nothing has changed.
    @discardableResult
    package func reload(path: String) async -> [String] {
        await reloadLock.enter()
        defer { reloadLock.leave() }
        manager.reloading()
        defer { manager.ready(status: "gateway \(context.name) runs") }
        do throws(ConfigurationErrors) {
            switch loader(for: path).load(files: .fault) {
            case .valid(let local): try await reload(local, from: path)
            case .invalid(let faults): throw faults
            case .damaged(let damage, let copy):
                report(damage, of: path, copy: copy)
                return ["\(path) is damaged"]
            }
        } catch {
            refuse(error)
            return error.lines
        }
        return []
    }

    /// `POST /v1/reload`.
    func reload(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        guard let path = site.files.local.file?.path else {
            throw APIError(.conflict, "this gateway has no configuration file")
        }
        // A client that leaves must not cancel it halfway.
        let faults = await Task { await reload(path: path) }.value
        guard faults.isEmpty else {
            let error = ErrorDocument {
                $0.error = "the configuration has errors, and nothing was changed"
                $0.faults = faults
            }
            return .json(error, status: 422)
        }
        return .json(ReloadDocument { $0.waiting = context.live.snapshot.waiting })
    }

    private func reload(_ local: GatewayConfiguration, from path: String) async throws(ConfigurationErrors) {
        let resolution = try await site.files.resolve(local).get()
        let mistakes = resolution.configuration.missingNames.filter { new in
            !context.configuration.missingNames.contains { ($0.user, $0.name) == (new.user, new.name) }
        }
        if let faults = ConfigurationErrors(path: path, missing: mistakes) { throw faults }
        let known = Set(context.configuration.notes.map(\.message))
        var report = await adopt(resolution.configuration)
        site.files.adopt(resolution, local: local)
        await cluster?.renewKeys(&report)
        for note in resolution.configuration.notes where !known.contains(note.message) {
            context.logger.warning("\(note.message)")
        }
        report.log(as: "reload", to: context.logger)
        for section in context.live.snapshot.waiting {
            context.logger.warning("reload: \(section) takes effect with the next start")
        }
        context.logger.notice("reload: done")
        await keepCopies(of: local)
    }

    /// Reports that the file has faults, so that an earlier configuration is in effect.
    package func refuse(_ faults: ConfigurationErrors) {
        for line in faults.lines { context.logger.error("\(line)") }
        let count = faults.errors.count == 1 ? "1 error" : "\(faults.errors.count) errors"
        context.logger.error("the new configuration has \(count) and is not used; the previous one stays in effect")
        context.live.refuse(RunningConfiguration.Refusal(faults))
    }

    /// The notes about `covey.toml` that the site file has not made obsolete.
    package var notes: [Diagnostic] { context.configuration.notes }

    /// Makes a configuration the one in effect, as far as that needs no restart. The caller has entered ``reloadLock``.
    func adopt(_ configuration: GatewayConfiguration) async -> ReloadReport {
        wanted.withLock { $0 = configuration }
        await prepareRules(for: ConfigurationChange(started: context.live.snapshot.started, new: configuration).applied)
        let report = await apply(
            context.live.reload(configuration.reading(peers: sitePeers), at: context.clock.timestamp.wall))
        if context.live.snapshot.started.api.fileDigests != apiFilesAtStart {
            context.live.postpone("[api]: its tokens or certificates")
        }
        return report
    }

    private func apply(_ steps: ReloadSteps) async -> ReloadReport {
        var report = ReloadReport()
        threshold.level = Logger.Level(rawValue: steps.new.log.level.rawValue) ?? .notice
        site.reconfigure()
        await context.core.handle(.siteNamed(steps.new.site?.name))
        await devices.beginReload(steps, &report)
        await brokers.exchangeLinks(steps, &report)
        await exchangePublishers(steps.new, &report)
        await uploads.exchange(steps, &report)
        await rules.exchange(under: supervisor, status: status, &report)
        await devices.finishReload(steps, &report)
        await brokers.exchangeDiscoveryLinks(steps, &report)
        return report
    }

    /// Messages that cannot be published meanwhile are queued and sent again.
    private func exchangePublishers(_ new: GatewayConfiguration, _ report: inout ReloadReport) async {
        let publishers = context.publishers
        let old = publishers.all
        var changed: Set<String> = []
        for name in old.keys where !new.publishingBrokers.contains(where: { $0.name == name }) {
            publishers[name] = nil
        }
        for broker in new.publishingBrokers {
            if let link = old[broker.name], link.configuredPresence == broker.presence(of: new.gateway.name) {
                if link.replace(new.settings(of: broker, commitWindow: new.storage.commitWindow, publishes: true)) {
                    changed.insert(broker.name)
                }
            } else {
                publishers.add(broker, in: new, log: context.log)
            }
        }
        let change = commandHub.reconfigure(new, publishers: publishers.all)
        await report.attempt("shared state and commands") {
            for name in change.stopped { try await supervisor.remove(name, under: ["control"]) }
            for worker in change.started { try await supervisor.add(.worker(worker), under: ["control"]) }
        }
        report.done += change.started.map { "\($0.name) is started" }
        for name in Set(old.keys).union(publishers.all.keys).sorted() {
            guard changed.contains(name) || change.brokers.contains(name) || old[name] !== publishers[name] else {
                continue
            }
            await report.attempt("broker \(name): the connection that publishes") {
                if let link = old[name] {
                    try await supervisor.remove(Publishers.child(name, link).id, under: ["brokers"])
                }
                if let link = publishers[name] {
                    try await supervisor.add(Publishers.child(name, link), under: ["brokers"])
                }
            }
            report.done.append(
                "broker \(name): the connection that publishes is \(publishers[name] == nil ? "closed" : "reopened")")
        }
    }
}
