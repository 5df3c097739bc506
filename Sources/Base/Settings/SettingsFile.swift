package import Model

/// The bytes of a TOML file with settings.
package struct SettingsFile: Sendable {
    /// What a reader has made of a file without faults.
    package struct Contents<Value> {
        package let value: Value
        /// In the order of the file.
        package let notes: [Diagnostic]
        /// TOML with all defaults written out; empty unless it was requested.
        package let description: String
    }

    package let bytes: [UInt8]
    /// Relative paths in the file are relative to the folder of this one.
    package let path: String
    private let pendingFiles: [String: [UInt8]]
    private let zone: TimeZoneRules?

    /// - Parameters:
    ///   - pendingFiles: See ``Findings/pendingFiles``.
    ///   - zone: The meaning of `"local"`; by default the zone that the system has whenever the file is read.
    package init(bytes: [UInt8], path: String, pendingFiles: [String: [UInt8]] = [:], zone: TimeZoneRules? = nil) {
        self.zone = zone
        self.bytes = bytes
        self.path = path
        self.pendingFiles = pendingFiles
    }

    package init(path: String) throws(ConfigurationErrors) {
        switch Paths.read(path, limit: Bounds.fileBytes) {
        case .success(let bytes): self.init(bytes: bytes, path: path)
        case .failure(let error):
            throw ConfigurationErrors(path: path, errors: [Diagnostic(line: 1, column: 1, message: error.message)])
        }
    }

    /// The sections and keys that `body` reads.
    package static func declarations<Value>(_ body: (DocumentReader) -> Value) -> [SectionDeclaration] {
        let document = DocumentReader(.empty, purpose: .declaring)
        _ = body(document)
        return document.declarations
    }

    /// Accepts any bytes, and reports all faults in one run.
    ///
    /// - Parameter attachments: See ``Findings/attachments``.
    package func read<Value>(
        files: FileCheck, describes: Bool = false, attachments: ((String) -> String?)? = nil,
        _ body: (DocumentReader) -> Value
    ) throws(ConfigurationErrors) -> Contents<Value> {
        guard bytes.count <= Bounds.fileBytes else {
            let message = "it is larger than \(Bounds.fileBytes >> 20) MiB; is it a configuration?"
            throw failure([Diagnostic(line: 1, column: 1, message: message)])
        }
        if bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) {
            throw failure([
                Diagnostic(line: 1, column: 1, message: "this file is in UTF-16", suggestion: "save it as UTF-8")
            ]
            )
        }
        let text = SyntaxRepair.parse(bytes)
        guard let root = text.root else { throw failure(text.errors) }
        let findings = Findings(files: files, repairedLines: text.lines, errors: text.errors)
        findings.attachments = attachments
        findings.pendingFiles = pendingFiles
        findings.localZone = zone?.renamed("local") ?? ZoneFiles.local
        let document = DocumentReader(
            root, purpose: describes ? .describing : .reading, findings: findings, folder: Paths.folder(of: path),
            isWhole: text.isWhole)
        let value = body(document)
        document.reportUnknownSections()
        guard findings.errors.isEmpty else { throw failure(findings.errors) }
        return Contents(
            value: value, notes: Findings.inOrder(findings.notes),
            description: document.descriptions.joined(separator: "\n"))
    }

    private func failure(_ unordered: [Diagnostic]) -> ConfigurationErrors {
        let errors = Findings.inOrder(unordered)
        guard errors.count > Bounds.errors else { return ConfigurationErrors(path: path, errors: errors) }
        let rest = errors[Bounds.errors]
        let message = "and \(errors.count - Bounds.errors) more errors from this line on"
        return ConfigurationErrors(
            path: path,
            errors: errors[..<Bounds.errors] + [Diagnostic(line: rest.line, column: rest.column, message: message)])
    }
}
