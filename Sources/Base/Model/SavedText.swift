/// Decodes text files as editors save them: UTF-8, with or without a byte order mark, or UTF-16 with one.
package enum SavedText {
    /// Stands in messages for the path of a password or token file that does not exist. That path may be the secret
    /// itself, pasted in place of the file's name.
    package static let missingSecret: String = "a password or token file that covey check names"

    /// `nil` if the bytes are in neither encoding, for example in an old Windows code page.
    package static func decode(_ bytes: [UInt8]) -> String? {
        switch (bytes.first, bytes.dropFirst().first) {
        case (0xFF, 0xFE): utf16(bytes) { UInt16($1) << 8 | UInt16($0) }
        case (0xFE, 0xFF): utf16(bytes) { UInt16($0) << 8 | UInt16($1) }
        default:
            String(validating: bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? bytes.dropFirst(3) : bytes[...], as: UTF8.self)
        }
    }

    private static func utf16(_ bytes: [UInt8], _ unit: (UInt8, UInt8) -> UInt16) -> String? {
        guard bytes.count.isMultiple(of: 2) else { return nil }
        let units = stride(from: 2, to: bytes.count, by: 2).map { unit(bytes[$0], bytes[$0 + 1]) }
        return String(validating: units, as: UTF16.self)
    }

    /// The first line without its line end, for example a password or a token. `nil` as for ``decode(_:)``.
    package static func firstLine(_ bytes: [UInt8]) -> String? {
        decode(bytes).map { String($0.prefix { !$0.isNewline }) }
    }
}
