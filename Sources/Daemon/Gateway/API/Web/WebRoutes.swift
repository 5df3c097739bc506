import APIDocuments
import HTTPAPI
import Environment
import GatewayStatus
import Glibc
import Logging
import Model
import Posix
import Settings
import TLS
import TOMLConfiguration

/// Answers the requests for the tokens and the settings of the web page.
struct WebRoutes: Sendable {
    let context: GatewayContext
    let listener: WebListener
    let settings: BuiltInBucket

    func listPhones(_ request: APIRequest) async throws -> APIResponse {
        try request.parameters.finish()
        return .json(document(of: try await listener.grants()))
    }

    /// Closes the page on all gateways. With `phone=`, it revokes only that token.
    func close(_ request: APIRequest) async throws -> APIResponse {
        try await revoke(request.read { $0.text("phone") })
        return .json(document(of: try await listener.waitUntilCurrent()))
    }

    /// - Parameter phone: `nil` for all tokens.
    private func revoke(_ phone: String?) async throws(APIError) {
        guard let phone else {
            try await listener.change(revokes: true, adding: nil, now: context.clock.timestamp.wall)
            return context.logger.notice("web page closed and its tokens revoked, as requested")
        }
        guard try await listener.revoke(phone: phone) else {
            throw APIError(.notFound, "no phone is called \"\(phone.prefix(60))\"", hint: "covey web --list")
        }
        context.logger.notice("the token of \(phone) is revoked, as requested")
    }

    /// Opens the page on all gateways, and returns its tokens. With `phone=`, it also makes a token for that.
    func open(_ request: APIRequest) async throws(APIError) -> APIResponse {
        var parameters = request.parameters
        let offered = parameters.text("host")
        let renewal = parameters.text("renew")
        let name = parameters.text("phone")
        let mayControl = parameters.text("read_only") == nil
        let isForSetup = parameters.text("setup") != nil
        try parameters.finish()
        let host = try pageHost(offered: offered)
        let phone = name.flatMap { PhoneToken(name: $0, mayControl: mayControl) }
        guard name == nil || phone != nil else {
            throw APIError(.badRequest, "the name of a phone is one line of up to 40 characters")
        }
        let old = try await listener.grants().credentials.first
        let isNew = old == nil || renewal != nil
        if isNew {
            let kept = renewal == "tokens" ? old?.renewed : nil
            let new = if let kept { kept } else { try newCredentials(for: [host, offered ?? host]) }
            try await listener.change(revokes: renewal != nil, adding: new.text, now: context.clock.timestamp.wall)
            context.logger.notice("web page has new tokens\(kept == nil ? " and a new certificate" : "")")
        }
        if let phone { try await add(phone) }
        // The link itself works without this record, as on a full card.
        try? await listener.record(host: listener.boundHost ?? offered ?? host, now: context.clock.timestamp.wall)
        let grants = try await listener.waitUntilCurrent()
        guard let credentials = grants.credentials.first else {
            throw APIError(.conflict, "another gateway has just closed the web UI", hint: "try again")
        }
        let site = context.configuration.site
        var tokens = WebTokensDocument()
        tokens.page = document(of: grants)
        tokens.isNew = isNew
        tokens.host = host
        tokens.port = Int(listener.address.port)
        tokens.isSiteAddress = host == site?.address?.host
        tokens.publicURL = site?.publicURL
        tokens.readToken = credentials.readToken
        tokens.controlToken = credentials.controlToken
        tokens.phoneToken = grants.phones.first { $0.isNamed(name) && $0.mayControl == mayControl }?.token
        if isForSetup {
            // Only this gateway knows the token, and the virtual IP or a proxy may lead to another.
            tokens.setupToken = listener.setupLink.issue()
            tokens.host = listener.boundHost ?? offered ?? "localhost"
            tokens.isSiteAddress = false
            tokens.publicURL = nil
            context.logger.notice("a set-up link is valid for \(SetupLink.validity.text)")
        }
        tokens.fingerprint = credentials.certificate.fingerprint.hexText
        tokens.expiry = UnixTime(Int64(credentials.certificate.validity.to) * 1000)
        return .json(tokens)
    }

    private func newCredentials(for hosts: [String]) throws(APIError) -> WebCredentials {
        let local = context.name.isHostName ? [context.name + ".local"] : []
        let names = Set(hosts + local + [WebCredentials.proxyName]).sorted()
        do { return try WebCredentials(hosts: names, now: context.clock.timestamp.wall) } catch {
            throw APIError(.failed, "no certificate could be made for \(hosts[0]): \(error)")
        }
    }

    /// A name that exists keeps its token.
    private func add(_ phone: PhoneToken) async throws(APIError) {
        let phones = try await listener.grants().phones
        if let known = phones.first(where: { $0.isNamed(phone.name) }) {
            guard known.mayControl != phone.mayControl else { return }
            throw APIError(
                .conflict, "\(phone.name) has a token with the role \(known.role)", hint: "revoke it first")
        }
        guard phones.count < PhoneToken.limit else {
            throw APIError(.conflict, "\(PhoneToken.limit) phones have a token already", hint: "covey web --list")
        }
        try await listener.change(revokes: false, adding: phone.text, now: context.clock.timestamp.wall)
        context.logger.notice("\(phone.name) has a token for the web page")
    }

    private func document(of grants: WebListener.Grants) -> WebDocument {
        var page = WebDocument()
        page.isOpen = !grants.credentials.isEmpty
        page.certificate = grants.credentials.first?.certificate.bytes.hexText
        page.phones = grants.phones.map { phone in
            WebDocument.Phone {
                $0.name = phone.name
                $0.role = phone.role
            }
        }
        return page
    }

    /// The service's sandbox hides the network interfaces, so the command offers the address of the board.
    private func pageHost(offered: String?) throws(APIError) -> String {
        let host = listener.boundHost ?? context.configuration.site?.address?.host ?? offered ?? "localhost"
        guard offered?.isHostName ?? true else {
            throw APIError(.badRequest, "the host must be a name or an IPv4 address")
        }
        return host.isHostName ? host : "localhost"
    }

    /// `/v1/page`: the names, groups and favourites that the pages of a cluster share.
    func pageSettings(_ request: APIRequest) async throws(APIError) -> APIResponse {
        try request.parameters.finish()
        let entries = try await settings.entries()
        return .json(Dictionary(entries.map { ($0.key, $0.text) }) { $1 })
    }

    func setPageSetting(_ request: APIRequest) async throws -> APIResponse {
        try await changePageSetting(request, to: request.text())
    }

    func removePageSetting(_ request: APIRequest) async throws -> APIResponse {
        try await changePageSetting(request, to: nil)
    }

    private func changePageSetting(_ request: APIRequest, to text: String?) async throws -> APIResponse {
        try request.parameters.finish()
        try await settings.set(request.arguments[0], to: text)
        return .json([String: String]())
    }
}

extension WebListener {
    /// `nil` if it listens at all addresses of the board.
    var boundHost: String? { ["0.0.0.0", "::"].contains(address.host) ? nil : address.host }
}

extension String {
    /// `true` for a DNS name and an IPv4 address.
    fileprivate var isHostName: Bool {
        var address = in_addr()
        if allSatisfy({ $0.isNumber || $0 == "." }) { return inet_pton(AF_INET, self, &address) == 1 }
        return utf8.count <= 200 && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-".contains($0)) }
    }
}
