package import Model
package import Settings
package import Uploads

// Keys that several connectors have.
extension TableReader {
    /// `true` if the `id` of this `[[device]]` contains `{device}`.
    package var isPattern: Bool { peek("id")?.contains("{device}") ?? false }

    /// The key `broker`. It may be left out if the file has only one, or has none and the other file has only one.
    package func broker() -> String? {
        let (own, isComplete) = document.names(of: "broker")
        let other = (document.otherNames?["broker"] ?? []).filter { !own.contains($0) }
        let (names, meant) = (own + other, own.isEmpty ? other : own)
        let name = value(
            "broker", .identifier.checked("name") { _ in }, default: meant.count == 1 && !has("broker") ? meant[0] : "",
            shown: "the only broker of its file, or else of the other file", inSite: true,
            field: FormField(.broker, "Broker"),
            "The `name` of a `[[broker]]`.")
        if names.contains(name) || !isComplete && !name.isEmpty { return name }
        let have = names.isEmpty ? "add a [[broker]]" : "available: " + names.joined(separator: ", ")
        if has("broker") ? !name.isEmpty : own.isEmpty && isComplete {
            let nearest = name.isEmpty ? nil : Suggestion.nearest(to: name, among: names)
            requireInOtherFile(
                name, of: "broker", key: "broker", suggestion: nearest.map { "did you mean \"\($0)\"?" } ?? have)
        } else if !has("broker"), !own.isEmpty {
            findings.addError(at: position, "\(title) needs `broker`", suggestion: have)
        }
        return nil
    }

    /// The key `timeout` of a sink.
    package func timeout() -> RequestTimeout {
        optional(
            "timeout", .duration(Bounds.timeout), unset: "\(RequestTimeout.standard.patience.text) without progress",
            inSite: true,
            "The time limit for a whole request."
        ).map(RequestTimeout.total) ?? .standard
    }

    /// The key `interval` of a driver that polls.
    package func interval(default fallback: Duration = .seconds(10), _ help: String = "The time between two readings.")
        -> Duration
    {
        value("interval", .duration(Bounds.interval), default: fallback, inSite: true, help)
    }

    /// The key `require_subscriber` of a sink that publishes.
    package func needsSubscriber() -> Bool {
        value(
            "require_subscriber", .flag, default: true, inSite: true,
            "Messages that no subscriber receives are sent again. Set `false` if the broker itself processes them.")
    }

    /// The keys `ca_file`, `cert_file` and `key_file` of a client. Returns `nil` without TLS.
    ///
    /// - Parameter scheme: That of a `url` with TLS.
    package func tlsFiles(isTLS: Bool, scheme: String) -> TLSFiles? {
        if !isTLS {
            reject(
                "ca_file", "cert_file", "key_file", because: "has no meaning without TLS",
                suggestion: "did you mean \(scheme) in `url`?")
        }
        return shared(.tls) {
            when(isTLS, "with a TLS `url`") {
                for (key, other) in [("cert_file", "key_file"), ("key_file", "cert_file")] {
                    require(other, with: key, suggestion: "a client certificate and its key are used together")
                }
                return TLSFiles(
                    caFile: optional(
                        "ca_file", .certificateFile, unset: "the system's CAs", inSite: true,
                        "The CA certificates used to verify the server."),
                    certFile: optional(
                        "cert_file", .certificateFile, inSite: true, "The client certificate. It requires `key_file`."),
                    keyFile: optional("key_file", .privateKeyFile, inSite: true, "The private key for `cert_file`."))
            }
        }
    }
}

extension Names {
    /// `true` for 1 to `limit` ASCII letters, digits and `marks`.
    package static func isName(_ name: some StringProtocol, of marks: String, limit: Int) -> Bool {
        (1...limit).contains(name.count)
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || marks.contains($0)) }
    }
}

extension ValueType<String> {
    /// The absolute path of a character device.
    package static var deviceFile: ValueType {
        identifier.checked("path below `/dev`") { path in
            guard path.hasPrefix("/") else {
                throw InvalidValue("must be a path such as \"/dev/ttyUSB0\", not \(quoted(path))")
            }
        }
    }
}
