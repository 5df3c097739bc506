package import ControlAPI
import Duties
import GatewayControl
import GatewayRuntime
import GatewaySetup
import GatewayStatus
import Model
import Settings
import SiteVersions
import TOMLConfiguration

// `/v1/site`, and the orders below it. `Documentation/Reference/openapi.yaml` has their forms.

extension SiteService {
    package func respond(to request: ResourceRequest) async throws(ControlError) -> ResourceResponse {
        let route = request.path.dropFirst().joined(separator: "/")
        let method = ["": "GET", "file": "GET", "apply": "POST", "rollback": "POST", "invite": "POST"][route]
        guard let method else {
            throw ControlError(
                .notFound, "the site has no such route", hint: "/v1/site, and file, apply, rollback, invite below it")
        }
        guard request.method == method else { return .methodNotAllowed(method) }
        var parameters = request.parameters
        let name = route == "file" || route == "rollback" ? parameters.text("version") : nil
        let isForced = (route == "apply" || route == "rollback") && parameters.text("force") != nil
        try parameters.finish()
        switch route {
        case "file": return try await show(name)
        case "apply": return try await apply(request.body, isForced: isForced)
        case "rollback": return try await rollBack(to: name, isForced: isForced)
        case "invite":
            let code = try await invitations.issue()
            return .object { json in
                json.member("code", code.description)
                json.member("valid_s", InvitationBook.validity.components.seconds)
            }
        default:
            let needsSetup = await setup.isOutdated()
            return .object { writeStatus(to: &$0, needsSetup: needsSetup) }
        }
    }

    private func show(_ name: String?) async throws(ControlError) -> ResourceResponse {
        let status = files.machine.status
        let version = try await files.version(named: name ?? (status.applied ?? status.stored.first)?.description ?? "")
        return .object { json in
            json.member("version", version.header.key.description)
            json.member("text", String(decoding: version.text, as: UTF8.self))
            json.list("files", version.namedFiles.keys.sorted())
        }
    }

    private func apply(_ body: [UInt8], isForced: Bool) async throws(ControlError) -> ResourceResponse {
        let json = JSONValue(body)
        let members = json?["files"]?.members ?? []
        let attachments = members.compactMap { member in
            member.value.string.flatMap([UInt8].init(hexText:)).map { (member.name, $0) }
        }
        guard let text = json?["text"]?.string.flatMap([UInt8].init(hexText:)), attachments.count == members.count
        else {
            throw ControlError(.badRequest, "the body needs `text`, and may have `files`, both as hexadecimal digits")
        }
        return try await apply(
            text, files: Dictionary(attachments) { $1 }, path: json?["path"]?.string ?? "site file", isForced: isForced)
    }

    /// The earlier file becomes a new version, so that gateways which return later take it, too.
    private func rollBack(to name: String?, isForced: Bool) async throws(ControlError) -> ResourceResponse {
        guard let wanted = name ?? files.machine.previous?.key.description else {
            throw ControlError(.conflict, "there is no earlier site file", hint: "covey site status lists the versions")
        }
        let version = try await files.version(named: wanted)
        return try await apply(
            version.text, files: version.namedFiles, path: "site file \(version.header.key)", isForced: isForced,
            from: version.header.key)
    }

    private func apply(
        _ text: [UInt8], files attachments: [String: [UInt8]], path: String, isForced: Bool,
        from origin: SiteVersion.Key? = nil
    ) async throws(ControlError) -> ResourceResponse {
        switch try await files.apply(
            text, files: attachments, path: path, isForced: isForced, isHeld: origin == nil, upgrades: upgradeCheck)
        {
        case .success(let (key, notes)):
            return .object { json in
                json.member("version", key.description)
                json.member("copy_of", origin?.description)
                json.list("notes", notes)
            }
        case .failure(let faults):
            return .object(status: 422) { json in
                json.member("error", "the site file has faults, and nothing was changed")
                json.list("faults", faults.lines)
            }
        }
    }

    // MARK: Status

    private func writeStatus(to json: inout JSONWriter, needsSetup: Bool) {
        let site = surroundings.context.configuration.site
        let versions = files.machine
        let machine = duties.machine
        json.member("is_site", site != nil)
        json.member("name", site?.name)
        json.member("address", site?.address?.host)
        json.list("address_holders", site?.address == nil ? [] : address.holders)
        json.list(
            "address_ready", site?.address == nil ? [] : machine.addressStates.filter(\.state.isReady).map(\.gateway))
        json.member("address_awaits_packet", address.awaitsPacket)
        json.member("needs_setup", needsSetup)
        json.member("setting_up", setup.isPending)
        let trial = files.trial
        json.member("on_trial", trial.held.last?.description)
        json.member("withdrawn", trial.withdrawal?.key.description)
        json.member("withdrawn_because", trial.withdrawal?.reason)
        json.member("address_moved_t", address.movedAt?.rawValue)
        json.key("versions")
        json.array { json in
            for header in versions.versions {
                json.object { json in
                    json.member("version", header.key.description)
                    json.member("author", header.author)
                    json.member("t", header.time.rawValue)
                    json.member("set_aside", versions.setAside.contains(header))
                }
            }
        }
        json.key("gateways")
        json.array { json in
            Self.write(surroundings.gateway, state: "alive", versions.status, to: &json)
            for member in members {
                let state = !member.isAlive ? "away" : member.takesPart ? "alive" : "outside"
                Self.write(member.name, state: state, versions.status(of: member.name), to: &json)
            }
        }
        json.key("duties")
        json.array { json in
            for duty in machine.duties {
                json.object { json in
                    json.member("name", duty.name)
                    json.list("holders", machine.holders(of: duty.id))
                }
            }
        }
    }

    private static func write(_ gateway: String, state: String, _ status: VersionStatus?, to json: inout JSONWriter) {
        json.object { json in
            json.member("name", gateway)
            json.member("state", state)
            json.member("version", status?.applied?.description)
            json.member("newest", status?.stored.first?.description)
            json.member("fault", status?.fault)
        }
    }
}

extension ResourceResponse {
    fileprivate static func object(status: Int = 200, members: (inout JSONWriter) -> Void) -> ResourceResponse {
        var json = JSONWriter()
        json.object(members)
        return .document(status: status, fields: [], json: json.bytes)
    }
}
