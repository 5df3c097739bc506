/// Finds the ``Route`` of a request, and checks the client's role.
struct RouteTable: Sendable {
    enum Match {
        case route(Route, arguments: [String])
        /// The value for the field `Allow`.
        case otherMethods(String)
    }

    let routes: [Route]

    /// Throws `forbidden` or `notFound`.
    ///
    /// - Parameter path: The decoded levels.
    func match(_ method: String, _ path: [String], role: APIRole) throws(APIError) -> Match {
        let found = routes.compactMap { route in route.arguments(in: path).map { (route: route, arguments: $0) } }
        if let (route, arguments) = found.first(where: { $0.route.method.rawValue == method }) {
            try Self.require(route.role, of: role)
            return .route(route, arguments: arguments)
        }
        let isRead = method == Route.Method.get.rawValue
        let related = found.isEmpty ? routes.filter { $0.isBelowSameResource(as: path) } : found.map(\.route)
        // Clients may tell 403 from 405. Routes with limits of their own have always refused the role first.
        let refusesRoleFirst = related.contains { $0.limit == .own || $0.limit == .untilClientLeaves }
        if refusesRoleFirst {
            let least = related.map(\.role).min() ?? .read
            let usual: APIRole = isRead ? .read : .control
            try Self.require(least > .control ? least : usual, of: role)
        }
        if found.isEmpty, isRead || refusesRoleFirst { throw notFound(path, related: related) }
        let methods = found.isEmpty ? [.get] : found.map(\.route.method)
        return .otherMethods(methods.map { $0 == .get ? "GET, HEAD" : $0.rawValue }.joined(separator: ", "))
    }

    private static func require(_ needed: APIRole, of role: APIRole) throws(APIError) {
        guard role < needed else { return }
        if needed == .owner {
            throw APIError(.forbidden, "this needs the Unix socket", hint: "run the command on the gateway")
        }
        if needed == .setup {
            throw APIError(.forbidden, "this needs a set-up link", hint: "run sudo covey web --setup on the gateway")
        }
        throw APIError(
            .forbidden, "this needs the Unix socket or the control token",
            hint: "run the command on the gateway, or see control_token_file in [api]")
    }

    private func notFound(_ path: [String], related: [Route]) -> APIError {
        let paths = Set((related.isEmpty ? routes.filter { $0.levels.count <= 2 } : related).map(\.path))
        return APIError(
            .notFound, "nothing is at \(shown("/" + path.joined(separator: "/")))",
            hint: paths.sorted().joined(separator: ", "))
    }
}

extension Route {
    /// `true` for `/v1/site/file` and the path `/v1/site/other`.
    fileprivate func isBelowSameResource(as path: [String]) -> Bool {
        levels.count > 2 && path.count > 2 && levels.prefix(2) == path.prefix(2)
    }
}
