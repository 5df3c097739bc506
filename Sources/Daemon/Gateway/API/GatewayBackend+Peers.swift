import APIDocuments
import Catalogue
import ClusterLink
import HTTPAPI
import Environment
import GatewayCore
import GatewayStatus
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
    func answer(_ question: PeerCalls.Question) async -> PeerCalls.Answer {
        switch question {
        case .summary: .success(await summary().json)
        case .devices: .success(await source.deviceDocuments())
        case .messages(let device, let after): await context.messages(of: DeviceID(device), after: after)
        case .declarations(let hash):
            .success(context.sharedCatalogue.digest == hash ? [] : context.sharedCatalogue.declarations.encoded)
        case .statistics(let question): await answer(statistics: question)
        case .dependents(let device): .success(await catalogue.dependentsDocument(of: DeviceID(device)))
        case .newestValues(let question):
            await context.peerValues.answer(question).map { .success($0) }
                ?? .failure(APIError(.badRequest, "the question cannot be read"))
        case .tail(let follower, let globs):
            Result { () throws(APIError) in try tails.poll(follower: follower, globs: globs.map(Glob.init)) }
        }
    }

    private func answer(statistics question: [UInt8]) async -> PeerCalls.Answer {
        let hours = source.history.hours.snapshot?.hours
        let answer = await Task(executorPreference: source.history.threads.queries) {
            try? await hours?.answer(question)
        }.value
        return answer.map { .success($0) }
            ?? .failure(APIError(.unavailable, "there are no hourly statistics here"))
    }

    /// - Parameter gateway: `nil` for this one.
    func ask(_ gateway: String?, _ question: PeerCalls.Question) async throws(APIError) -> APIResponse {
        let peer = gateway == context.name ? nil : gateway
        let result = if let peer { await source.context.calls.ask(peer, question) } else { await answer(question) }
        return .ok(try result.get())
    }

    /// `GET /v1/messages?device=NAME`: the last raw messages of a device, and what became of each.
    func messages(_ request: APIRequest) async throws(APIError) -> APIResponse {
        var parameters = request.parameters
        guard let device = parameters.text("device") else {
            throw APIError(.badRequest, "device= must name the device")
        }
        let after = try parameters.integer("after", in: 0 ... .max) ?? 0
        let gateway = parameters.text("gateway")
        try parameters.finish()
        return try await ask(gateway, .messages(device: device, after: UInt64(after)))
    }

    /// `GET /v1/devices?gateway=NAME`.
    func devices(_ request: APIRequest) async throws(APIError) -> APIResponse {
        var parameters = request.parameters
        let gateway = parameters.text("gateway")
        try parameters.finish()
        return try await ask(gateway, .devices)
    }

    func peers() async -> [UInt8] { await context.core.read { $0 }.peerDocuments(now: context.clock.now).json }

    /// `GET /v1/gateways`: each gateway with the port of its page and the days that its card holds.
    func gateways(_ request: APIRequest) async throws(APIError) -> APIResponse {
        try request.parameters.finish()
        let members = await context.core.read { $0.cluster?.membership.members ?? [] }
            .filter { $0.state != .left && $0.state != .forgotten }
        let summaries = await withTaskGroup(of: (NodeID, GatewaySummary?).self) { group in
            for member in members where member.state.isPresent {
                group.addTask {
                    let answer = await source.context.calls.ask(member.identity.name, .summary)
                    return (member.node, try? GatewaySummary(parsing: answer.get()))
                }
            }
            return await group.reduce(into: [NodeID: GatewaySummary]()) { $0[$1.0] = $1.1 }
        }
        var own = document(of: context.name, state: .alive, at: source.cluster?.link.address, await summary())
        own.isSelf = true
        let others = members.map { member in
            document(
                of: ClusterService.name(member), state: PeerState(member.state), at: member.address,
                summaries[member.node])
        }
        return .json([own] + others)
    }

    private func document(of name: String, state: PeerState, at address: PeerAddress?, _ summary: GatewaySummary?)
        -> GatewayDocument
    {
        GatewayDocument {
            $0.name = name
            $0.state = state
            $0.host = summary?.webHost ?? address?.parts?.host
            $0.publicURL = context.configuration.site?.publicURL
            $0.hasAnswered = summary != nil
            $0.webPort = summary?.webPort
            $0.days = summary?.days ?? RingDaysDocument()
            $0.localEntries = summary?.localEntries
        }
    }

    private func summary() async -> GatewaySummary {
        let core = await context.core.read { $0 }
        let configuration = context.configuration
        let days = RingDays(
            core.ring.inventory, uptime: context.startedAt.duration(to: context.clock.now),
            now: context.clock.timestamp.wall,
            keep: configuration.storage.keep, pendingPercent: core.maintenance.pendingPercent)
        return GatewaySummary {
            if case .open = web.listener.state {
                $0.webHost = web.listener.boundHost
                $0.webPort = Int(web.listener.address.port)
            }
            $0.localEntries = configuration.site == nil ? nil : Self.localEntries(of: configuration)
            $0.days.history = days.history
            $0.days.capacity = days.capacity
            $0.days.outage = configuration.uploads.isEmpty ? nil : days.outage
        }
    }

    private static func localEntries(of configuration: GatewayConfiguration) -> [LocalEntryDocument] {
        configuration.localEntries.map { entry in
            LocalEntryDocument {
                $0.section = entry.name.section
                $0.name = entry.name.name
                $0.staysBecause = entry.reason
            }
        }
    }
}

/// What a gateway tells the others about its page, its ring and its own entries.
struct GatewaySummary: Document {
    var webHost: String?
    /// `nil` while the page is closed.
    var webPort: Int?
    /// A gateway of 0.4.0 refuses adjustments, and doubts corrections, unless all its peers state these two.
    var adjustsRules: Bool = true
    var appliesCorrections: Bool = true
    var days = RingDaysDocument()
    /// `nil` without a site.
    var localEntries: [LocalEntryDocument]?

    mutating func declare(_ member: inout Members) {
        member.ifPresent("web_host", &webHost)
        member.ifPresent("web_port", &webPort)
        member("adjusts_rules", &adjustsRules)
        member("applies_corrections", &appliesCorrections)
        days.declare(&member)
        member.ifPresent("local_entries", &localEntries)
    }
}
