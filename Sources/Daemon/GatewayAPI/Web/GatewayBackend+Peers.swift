import Catalogue
import ClusterLink
import ControlAPI
import Environment
package import GatewayControl
import GatewayCore
import GatewayPeers
import GatewayRuntime
import GatewayStatus
import GatewayTasks
import Membership
import Model
import Posix
import RingLog
import Settings
import Statistics
import TOMLConfiguration
import Threads

// The answers that a page needs of the other gateways, so that any gateway can show the whole site.

extension GatewayBackend {
    /// Answers a question of this or another gateway.
    package func answer(_ question: PeerCalls.Question) async -> PeerCalls.Answer {
        switch question {
        case .summary: .success(await summary())
        case .devices: .success(await devices())
        case .messages(let device, let after): await messages(of: DeviceID(device), after: after)
        case .declarations(let hash):
            .success([parts.context.sharedCatalogue.declarations.encoded].first { $0.stableHash != hash } ?? [])
        case .statistics(let question): await answer(statistics: question)
        case .dependents(let device): .success(await dependentsDocument(of: DeviceID(device)))
        }
    }

    private func answer(statistics question: [UInt8]) async -> PeerCalls.Answer {
        let hours = parts.hours.snapshot?.hours
        let answer = await Task(executorPreference: parts.threads.queries) { try? await hours?.answer(question) }.value
        return answer.map { .success($0) }
            ?? .failure(ControlError(.unavailable, "there are no hourly statistics here"))
    }

    /// - Parameter gateway: `nil` for this one.
    func ask(_ gateway: String?, _ question: PeerCalls.Question) async throws(ControlError) -> ResourceResponse {
        let peer = gateway == parts.name ? nil : gateway
        let result = if let peer { await parts.control.calls.ask(peer, question) } else { await answer(question) }
        return .document(status: 200, fields: [], json: try result.get())
    }

    /// `GET /v1/devices?gateway=NAME`.
    func devices(_ request: ResourceRequest) async throws(ControlError) -> ResourceResponse {
        guard request.method == "GET" else { return .methodNotAllowed("GET, HEAD") }
        var parameters = request.parameters
        let gateway = parameters.text("gateway")
        try parameters.finish()
        return try await ask(gateway, .devices)
    }

    /// `GET /v1/gateways`: each gateway with the port of its page and the days that its card holds.
    func gateways(_ request: ResourceRequest) async throws(ControlError) -> ResourceResponse {
        guard request.method == "GET" else { return .methodNotAllowed("GET, HEAD") }
        try request.parameters.finish()
        let members = await parts.gateway.read { $0.cluster?.membership.members ?? [] }
            .filter { $0.state != .left && $0.state != .forgotten }
        let summaries = await withTaskGroup(of: (NodeID, JSONValue?).self) { group in
            for member in members where member.state.isPresent {
                group.addTask {
                    let answer = await parts.control.calls.ask(member.identity.name, .summary)
                    return (member.node, (try? answer.get()).flatMap { JSONValue($0) })
                }
            }
            return await group.reduce(into: [NodeID: JSONValue]()) { $0[$1.0] = $1.1 }
        }
        let own = JSONValue(await summary())
        return .json { json in
            json.array { json in
                write(parts.name, isSelf: true, state: "alive", at: parts.peerLink?.address, own, to: &json)
                for member in members {
                    write(
                        Self.name(member), isSelf: false, state: member.state.word, at: member.address,
                        summaries[member.node], to: &json)
                }
            }
        }
    }

    private func write(
        _ name: String, isSelf: Bool, state: String, at address: PeerAddress?, _ summary: JSONValue?,
        to json: inout JSONWriter
    ) {
        json.object { json in
            json.member("name", name)
            json.member("is_self", isSelf)
            json.member("state", state)
            json.member("host", summary?["web_host"]?.string ?? address?.parts?.host)
            json.member("public_url", parts.live.current.site?.publicURL)
            json.member("answered", summary != nil)
            for key in ["web_port", "history_days", "capacity_days", "outage_days"] {
                json.member(key, number: summary?[key]?.double)
            }
        }
    }

    private func summary() async -> [UInt8] {
        let core = await parts.gateway.read { $0 }
        let configuration = parts.live.current
        let days = RingDays(
            core.ring.inventory, uptime: parts.startedAt.duration(to: parts.clock.now), now: parts.clock.stamp.wall,
            keep: configuration.storage.keep, pendingPercent: core.maintenance.pendingPercent)
        var json = JSONWriter()
        json.object { json in
            if let web, case .open = web.state {
                json.member("web_host", web.boundHost)
                json.member("web_port", web.address.port)
            }
            json.member("adjusts_rules", true)
            json.member("history_days", number: days.history)
            json.member("capacity_days", number: days.capacity)
            json.member("outage_days", number: configuration.uploads.isEmpty ? nil : days.outage)
        }
        return json.bytes
    }
}
