extension String {
    /// The parts of a URL that may be secret.
    package enum URLSecrets {
        case query
        /// Also the path, which is the secret of most webhooks.
        case pathAndQuery
    }

    /// The text with `***` in place of the login and these parts of each URL.
    package func maskingURLs(_ secrets: URLSecrets) -> String {
        var shown = ""
        var rest = self[...]
        while let scheme = rest.firstRange(of: "://") {
            var url = rest[scheme.upperBound...].prefix { !$0.isWhitespace && !"\"'`\\".contains($0) }
            while let last = url.last, ":,;.)".contains(last) { url.removeLast() }
            let authority = url.prefix { $0 != "/" && $0 != "?" }
            let host = authority.lastIndex(of: "@").map { "***" + authority[$0...] } ?? String(authority)
            let tail = url.dropFirst(authority.count)
            let open = secrets == .query ? tail.prefix { $0 != "?" } : ""
            let masked = tail.count > open.count + 1 ? tail.prefix(open.count + 1) + "***" : tail
            shown += rest[..<scheme.upperBound] + host + masked
            rest = rest[scheme.upperBound...].dropFirst(url.count)
        }
        return shown + rest
    }
}
