import APIDocuments
import HTTPAPI
import Duties
import GatewaySetup
import GatewayStatus
import Model
import Settings
import SiteVersions
import TOMLConfiguration

// `/v1/site`, and the orders below it. `Documentation/Reference/openapi.yaml` has their forms.

extension SiteService {
    func describe(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        var site = await document
        // The text of an error may quote a misplaced secret.
        for place in site.gateways.indices where !request.isFromOwner && site.gateways[place].fault != nil {
            site.gateways[place].fault = "it cannot use a site file; sudo covey site says why"
        }
        return .json(site)
    }

    func invite(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        let code = try await invitations.issue()
        return .json(
            InvitationDocument {
                $0.code = code.description
                $0.validity = Int(InvitationBook.validity.components.seconds)
            })
    }

    func showFile(_ request: APIRequest) async throws -> APIResponse {
        let name = try request.read { $0.text("version") }
        let status = files.machine.status
        let version = try await files.version(named: name ?? (status.applied ?? status.stored.first)?.description ?? "")
        return .json(
            SiteFileDocument {
                $0.version = version.header.key.description
                $0.text = String(decoding: version.text, as: UTF8.self)
                $0.files = version.namedFiles.keys.sorted()
            })
    }

    func applyFile(_ request: APIRequest) async throws -> APIResponse {
        let isForced = try request.read { $0.text("force") != nil }
        let json = JSONValue(request.body)
        let members = json?["files"]?.members ?? []
        let attachments = members.compactMap { member in
            member.value.string.flatMap([UInt8].init(hexText:)).map { (member.name, $0) }
        }
        guard let text = json?["text"]?.string.flatMap([UInt8].init(hexText:)), attachments.count == members.count
        else {
            throw APIError(.badRequest, "the body needs `text`, and may have `files`, both as hexadecimal digits")
        }
        return try await apply(
            text, files: Dictionary(attachments) { $1 }, path: json?["path"]?.string ?? "site file", isForced: isForced)
    }

    /// The earlier file becomes a new version, so that gateways which return later take it, too.
    func rollBack(_ request: APIRequest) async throws -> APIResponse {
        let (name, isForced) = try request.read { ($0.text("version"), $0.text("force") != nil) }
        guard let wanted = name ?? files.machine.previous?.key.description else {
            throw APIError(.conflict, "there is no earlier site file", hint: "covey site status lists the versions")
        }
        let version = try await files.version(named: wanted)
        return try await apply(
            version.text, files: version.namedFiles, path: "site file \(version.header.key)", isForced: isForced,
            from: version.header.key)
    }

    private func apply(
        _ text: [UInt8], files attachments: [String: [UInt8]], path: String, isForced: Bool,
        from origin: SiteVersion.Key? = nil
    ) async throws -> APIResponse {
        switch try await files.apply(
            text, files: attachments, path: path, isForced: isForced, isHeld: origin == nil)
        {
        case .success(let (key, notes)):
            return .json(
                AppliedDocument {
                    $0.version = key.description
                    $0.copyOf = origin?.description
                    $0.notes = notes
                })
        case .failure(let faults):
            let error = ErrorDocument {
                $0.error = "the site file has errors, and nothing was changed"
                $0.faults = faults.lines
            }
            return .json(error, status: 422)
        }
    }

    // MARK: Status

    private var document: SiteDocument {
        get async {
            var document = SiteDocument()
            document.needsSetup = await setup.isOutdated()
            document.isSettingUp = setup.isPending
            let site = surroundings.context.configuration.site
            let machine = duties.machine
            document.isSite = site != nil
            document.name = site?.name
            document.address = site?.address?.host
            document.addressHolders = site?.address == nil ? [] : address.holders
            document.addressReady =
                site?.address == nil ? [] : machine.addressStates.filter(\.state.isReady).map(\.gateway)
            document.addressAwaitsPacket = address.awaitsPacket
            document.addressMovedAt = address.movedAt
            document.duties = machine.duties.map { duty in
                SiteDocument.Duty {
                    $0.name = duty.name
                    $0.holders = machine.holders(of: duty.id)
                }
            }
            addVersions(to: &document)
            return document
        }
    }

    private func addVersions(to document: inout SiteDocument) {
        let trial = files.trial
        let versions = files.machine
        document.onTrial = trial.held.last?.description
        document.withdrawn = trial.withdrawal?.key.description
        document.withdrawnBecause = trial.withdrawal?.reason
        document.versions = versions.versions.map { header in
            SiteDocument.Version {
                $0.version = header.key.description
                $0.author = header.author
                $0.time = header.time
                $0.isSetAside = versions.setAside.contains(header)
            }
        }
        document.gateways = [Self.gateway(surroundings.gateway, .alive, versions.status)]
        for member in members {
            document.gateways.append(
                Self.gateway(member.name, member.isAlive ? .alive : .away, versions.status(of: member.name)))
        }
    }

    private static func gateway(_ name: String, _ state: SiteDocument.Gateway.State, _ status: VersionStatus?)
        -> SiteDocument.Gateway
    {
        SiteDocument.Gateway {
            $0.name = name
            $0.state = state
            $0.version = status?.applied?.description
            $0.newest = status?.stored.first?.description
            $0.fault = status?.fault
        }
    }
}
