import Model

/// Short forms for common types of keys. Each returns the default if the key is missing or invalid.
extension TableReader {
    func text(_ key: String) -> Located<String>? { value(key, Read.text) }

    func flag(_ key: String, default fallback: Bool) -> Bool { value(key, Read.flag)?.value ?? fallback }

    func integer(_ key: String, in range: ClosedRange<Int64>, default fallback: Int) -> Int {
        value(key) { (item) throws(InvalidValue) in try Read.integer(item, in: range) }?.value ?? fallback
    }

    func number(_ key: String, in range: ClosedRange<Double>, default fallback: Double) -> Double {
        number(key, in: range) ?? fallback
    }

    func choice<Choice: CaseIterable & RawRepresentable>(
        _ key: String, default fallback: Choice, later: [String] = []
    ) -> Choice where Choice.RawValue == String {
        value(key) { (item) throws(InvalidValue) in try Read.choice(item, Choice.self, later: later) }?.value
            ?? fallback
    }

    func duration(
        _ key: String, in range: ClosedRange<Duration>, words: [(word: String, meaning: Duration)] = []
    ) -> Duration? {
        value(key) { (item) throws(InvalidValue) in try Read.duration(item, in: range, words: words) }?.value
    }

    func size(_ key: String, in range: ClosedRange<ByteCount>, default fallback: ByteCount) -> ByteCount {
        value(key) { (item) throws(InvalidValue) in try Read.size(item, in: range) }?.value ?? fallback
    }

    func number(_ key: String, in range: ClosedRange<Double>) -> Double? {
        value(key) { (item) throws(InvalidValue) in try Read.number(item, in: range) }?.value
    }

    /// One text, or an array of them.
    func list(_ key: String, _ read: (TOMLItem) throws(InvalidValue) -> String = Read.text) -> [String] {
        value(key) { (item) throws(InvalidValue) in try Names.list(item, limit: Bounds.listed, read) }?.value ?? []
    }

    func metric(_ key: String = "metric") -> String? { text(key, checkedBy: DeviceReader.checkMetric) }

    func unit() -> String? { text("unit", checkedBy: DeviceReader.checkUnit) }

    private func text(_ key: String, checkedBy check: (String) throws(InvalidValue) -> Void) -> String? {
        value(key) { (item) throws(InvalidValue) in
            let text = try Read.text(item)
            try check(text)
            return text
        }?.value
    }

    /// `message` follows the key's name.
    func fault(_ key: String, _ message: String, suggestion: String? = nil) {
        findings.fault(at: keyPosition(key), "`\(key)` \(message)", suggestion: suggestion)
    }

    func rate(_ key: String) -> Rate? { value(key, Read.rate)?.value }

    /// An absolute path. The file need not exist.
    func path(_ key: String) -> Located<String>? {
        let path = value(key) { (item) throws(InvalidValue) in
            let path = try Read.text(item)
            guard !path.hasPrefix("~") else {
                throw InvalidValue(
                    "must be a path, not \(quoted(path)): ~ is only expanded by a shell",
                    suggestion: "write /home/NAME/…")
            }
            return path
        }
        return path.map { Located(value: Paths.absolute($0.value, in: folder), position: $0.position) }
    }

    /// The absolute path of a file that must exist and be readable.
    func file(_ key: String, isSecret: Bool = false) -> String? {
        guard let path = path(key) else { return nil }
        let holdsText = key.hasSuffix("password_file") || key.hasSuffix("token_file")
        let content = holdsText ? Paths.secretFault(in: path.value) : Paths.certificateFault(in: path.value)
        report(Paths.readability(of: path.value) ?? content, of: key, at: path.position)
        if isSecret, findings.files != .none, Paths.isReadableByOthers(path.value) {
            findings.note(
                at: path.position, "`\(key)`: every user of this machine can read \(path.value)",
                suggestion: "chmod 640 and chgrp covey")
        }
        return path.value
    }

    private func report(_ problem: String?, of key: String, at position: TextPosition) {
        guard findings.files != .none, let problem else { return }
        if findings.files == .fault {
            findings.fault(at: position, "`\(key)`: \(problem)")
        } else {
            findings.note(at: position, "`\(key)`: \(problem)")
        }
    }

    /// `ca_file`, `cert_file`, `key_file`. A certificate needs its key, and a key its certificate.
    func tlsFiles() -> TLSFiles {
        let files = TLSFiles(
            caFile: file("ca_file"), certFile: file("cert_file"), keyFile: file("key_file", isSecret: true))
        for (present, absent) in [("cert_file", "key_file"), ("key_file", "cert_file")]
        where table[present] != nil && table[absent] == nil {
            findings.fault(
                at: keyPosition(present), "`\(present)` also needs `\(absent)`",
                suggestion: "a client certificate and its key are used together")
        }
        return files
    }

    /// Reports TLS keys of a connection without TLS.
    func rejectTLSKeys(scheme: String) {
        for key in ["ca_file", "cert_file", "key_file"] where has(key) {
            findings.fault(
                at: keyPosition(key), "`\(key)` has no meaning without TLS",
                suggestion: "did you mean \(scheme) in `url`?")
        }
    }
}
