import APIDocuments
import HTTPAPI
import Environment
import GatewaySetup
import GatewayStatus
import SavedFiles

// The table of all routes. `Documentation/Reference/openapi.yaml` describes each, and a test compares the two.
extension GatewayBackend {
    var routes: [Route] {
        // A command is saved before it is sent, and its refusal has the status 200 too.
        (statusRoutes + historyRoutes + ruleRoutes + stateRoutes + siteRoutes + setupRoutes + clusterRoutes).map {
            $0.method == .get || $0.path == "/v1/command" ? $0 : reportingUnsavedChanges($0)
        }
    }

    private var statusRoutes: [Route] {
        [
            Route(.get, "/v1/status", role: .read, limit: .answerTime, status),
            Route(.get, "/healthz", role: .read, limit: .answerTime, health),
            Route(.get, "/readyz", role: .read, limit: .answerTime, health),
            Route(.get, "/metrics", role: .read, limit: .answerTime, metrics),
            Route(
                .get, "/v1/version", role: .read, limit: .immediate,
                plain { VersionDocument { $0.version = programVersion }.json }),
            Route(.get, "/v1/session", role: .read, limit: .immediate, session),
            Route(.get, "/v1/events", role: .read, limit: .immediate, events),
            Route(.get, "/v1/devices", role: .read, limit: .answerTime, devices),
            Route(.get, "/v1/messages", role: .read, limit: .own, messages),
            Route(
                .get, "/v1/uploads", role: .read, limit: .answerTime,
                plain { await source.snapshot().uploadDocuments.json }),
            Route(.post, "/v1/uploads/resend", role: .owner, limit: .answerTime, resend),
            Route(.get, "/v1/ring", role: .read, limit: .answerTime, plain(source.ring)),
            Route(.post, "/v1/ring/repair", role: .owner, limit: .answerTime, plain(source.history.repairRing)),
        ]
    }

    private var historyRoutes: [Route] {
        let charts = ChartRoutes(history: source.history, catalogueRoutes: catalogue)
        let reports = ReportRoutes(
            history: source.history, catalogueRoutes: catalogue,
            acknowledgements: source.context.buckets.acknowledgements)
        return [
            Route(.get, "/v1/latest", role: .read, limit: .answerTime, latest),
            Route(.get, "/v1/query", role: .read, limit: .answerTime, query),
            Route(.get, "/v1/series", role: .read, limit: .answerTime, series),
            Route(.get, "/v1/tail", role: .read, limit: .answerTime, tail),
            Route(.get, "/v1/chart", role: .read, limit: .untilClientLeaves, charts.chart),
            Route(.get, "/v1/report", role: .read, limit: .untilClientLeaves, reports.report),
            Route(.get, "/v1/catalogue", role: .read, limit: .own, catalogue.meanings),
            Route(.get, "/v1/retired", role: .read, limit: .own, catalogue.retiredDevices),
            Route(.put, "/v1/retired/{device...}", role: .control, limit: .own, catalogue.retire),
            Route(.delete, "/v1/retired/{device...}", role: .control, limit: .own, catalogue.undoRetirement),
            Route(.get, "/v1/probes", role: .read, limit: .own, catalogue.probes),
            Route(.put, "/v1/probes/{device...}", role: .control, limit: .own, catalogue.assignProbe),
            Route(.delete, "/v1/probes/{device...}", role: .control, limit: .own, catalogue.dismissProbe),
            Route(.get, "/v1/corrections", role: .read, limit: .own, catalogue.corrections),
            Route(.post, "/v1/corrections", role: .control, limit: .own, catalogue.correct),
            Route(.delete, "/v1/corrections/{id}", role: .control, limit: .own, catalogue.undoCorrection),
        ]
    }

    private var ruleRoutes: [Route] {
        let rules = source.rules
        return [
            Route(.get, "/v1/alarms", role: .read, limit: .own, plain { await rules.alarmsDocument.json }),
            Route(.get, "/v1/alarms/history", role: .read, limit: .own, plain { await rules.historyDocument.json }),
            Route(.post, "/v1/alarms/ack", role: .control, limit: .own, rules.acknowledge),
            Route(.post, "/v1/alarms/silence", role: .control, limit: .own, rules.silence),
            Route(.get, "/v1/relays", role: .read, limit: .own, plain { await rules.relaysDocument.json }),
            Route(.post, "/v1/override", role: .control, limit: .own, rules.overrideRelay),
            // The address of a notifier may be its only secret.
            Route(.get, "/v1/notify", role: .control, limit: .own, plain { rules.notifierDocuments.json }),
            Route(.post, "/v1/notify/test", role: .control, limit: .own, rules.testNotifiers),
            Route(.get, "/v1/rules", role: .read, limit: .own, plain { limits.rulesDocument.json }),
            Route(.put, "/v1/rules/{kind}/{name...}", role: .control, limit: .own, limits.adjust),
            Route(.delete, "/v1/rules/{kind}/{name...}", role: .control, limit: .own, limits.undoAdjustment),
        ]
    }

    private var stateRoutes: [Route] {
        let state = StateRoutes(commandHub: source.commandHub)
        return [
            Route(.post, "/v1/command", role: .control, limit: .own, source.commandHub.sendCommand),
            Route(.get, "/v1/state", role: .read, limit: .own, plain { state.bucketDocuments.json }),
            Route(.get, "/v1/state/{bucket}", role: .read, limit: .own, state.list),
            Route(.post, "/v1/state/{bucket}", role: .owner, limit: .own, state.changeVoters),
            Route(.get, "/v1/state/{bucket}/{key...}", role: .read, limit: .own, state.get),
            Route(.put, "/v1/state/{bucket}/{key...}", role: .control, limit: .own, state.put),
            Route(.post, "/v1/state/{bucket}/{key...}", role: .control, limit: .own, state.update),
            Route(.delete, "/v1/state/{bucket}/{key...}", role: .control, limit: .own, state.delete),
        ]
    }

    private var siteRoutes: [Route] {
        let site = source.site
        return [
            Route(.post, "/v1/reload", role: .owner, limit: .own, reload),
            Route(.get, "/v1/site", role: .read, limit: .own, site.describe),
            // A site file may have tokens in its URLs.
            Route(.get, "/v1/site/file", role: .owner, limit: .own, site.showFile),
            Route(.post, "/v1/site/apply", role: .owner, limit: .own, site.applyFile),
            Route(.post, "/v1/site/rollback", role: .owner, limit: .own, site.rollBack),
            Route(.post, "/v1/site/invite", role: .owner, limit: .own, site.invite),
            Route(.get, "/v1/page", role: .read, limit: .own, web.pageSettings),
            Route(.put, "/v1/page/{key...}", role: .control, limit: .own, web.setPageSetting),
            Route(.delete, "/v1/page/{key...}", role: .control, limit: .own, web.removePageSetting),
            Route(.get, "/v1/web", role: .owner, limit: .own, web.listPhones),
            Route(.post, "/v1/web", role: .owner, limit: .own, web.open),
            Route(.delete, "/v1/web", role: .owner, limit: .own, web.close),
        ]
    }

    private var setupRoutes: [Route] {
        [
            Route(.get, "/v1/setup", role: .setup, limit: .own, setup.describe),
            Route(.post, "/v1/setup/undo", role: .setup, limit: .own, setup.undo),
            Route(.post, "/v1/setup/upload/{name}/test", role: .setup, limit: .own, setup.testUpload),
            Route(.put, "/v1/setup/{section}/{name}", role: .setup, limit: .own, setup.save),
            Route(.delete, "/v1/setup/{section}/{name}", role: .setup, limit: .own, setup.remove),
        ]
    }

    private var clusterRoutes: [Route] {
        [
            Route(.get, "/v1/peers", role: .read, limit: .answerTime, plain(peers)),
            Route(.get, "/v1/gateways", role: .read, limit: .own, gateways),
            Route(.post, "/v1/join", role: .owner, limit: .answerTime, join),
            Route(.post, "/v1/leave", role: .owner, limit: .answerTime, plain { try await cluster.leave() }),
            Route(.post, "/v1/forget", role: .owner, limit: .answerTime, forget),
            Route(.post, "/v1/key/rotate", role: .owner, limit: .answerTime, rotateKey),
            Route(.post, "/v1/key/abort", role: .owner, limit: .answerTime, plain { try await cluster.abortKey() }),
        ]
    }

    /// Makes the handler of a route that has no parameters, and answers with a JSON text.
    private func plain(_ json: @escaping @Sendable () async throws -> [UInt8]) -> Route.Handler {
        { request in
            try request.parameters.finish()
            return .ok(try await json())
        }
    }

    /// Adds a notice to the answer if the change is in effect, but not on the card.
    private func reportingUnsavedChanges(_ route: Route) -> Route {
        var reporting = route
        reporting.handler = { [files = source.files] request in
            let revision = files.revision
            let response = try await route.handler(request)
            guard case .document(200, let fields, let json) = response,
                let notice = await files.unsavedNotice(after: revision)
            else { return response }
            let unsaved = UnsavedNotice(notice)
            return .document(status: 200, fields: fields + [unsaved.field], json: unsaved.added(to: json))
        }
        return reporting
    }
}
