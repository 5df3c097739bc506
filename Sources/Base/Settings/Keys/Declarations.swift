/// The values that a key accepts, for the manual and for editors.
package struct ValueForm: Sendable {
    package indirect enum Shape: Sendable {
        case text
        /// A text with a number and a unit.
        case quantity
        case flag
        case integer(ClosedRange<Int64>)
        case number(ClosedRange<Double>?)
        case words([String])
        case array(Shape)
        /// Any keys, with values of this shape.
        case table(Shape)
        case anyOf([Shape])
        case anything
    }

    /// The type and its limits: `duration, 5 s to 18 h`.
    package let text: String
    package let shape: Shape
    package let disclosure: Disclosure

    /// - Parameter disclosure: By default, a shape with free text is secret, and all others are harmless.
    package init(_ text: String, _ shape: Shape = .text, disclosure: Disclosure? = nil) {
        self.text = text
        self.shape = shape
        self.disclosure = disclosure ?? (shape.hasFreeText ? .secret : .harmless)
    }
}

/// Keys that several connectors share. The manual describes them once, under this title.
package struct KeyGroup: Equatable, Sendable {
    package struct Use: Equatable, Sendable {
        package let group: KeyGroup
        /// When the connector reads the group at all; `nil` for always.
        package let condition: String?
    }

    package let title: String
    package let summary: String

    package init(_ title: String, _ summary: String) {
        self.title = title
        self.summary = summary
    }
}

/// One key, as its call of ``TableReader`` declares it.
package struct KeyDeclaration: Sendable {
    package enum Presence: Sendable {
        case required
        /// The default, as TOML.
        case defaulted(String)
        /// What holds without the key, in words.
        case optional(String)
    }

    package let name: String
    package let form: ValueForm
    package let presence: Presence
    package let help: String
    /// When the key applies, such as `with mode = "output"`; `nil` for always.
    package let condition: String?
    /// `true` if a site file may have the key, which its declaration says with `inSite: true`. Whoever has the
    /// cluster's key can give a site file to every board. So such a key must not name a program, a device file, or a
    /// path other than that of a secret or a certificate. Its ``members`` are allowed with it.
    package let isAllowedInSite: Bool
    /// `nil` if the set-up in the browser cannot write the key.
    package let field: FormField?
    /// `nil` for a key that belongs to no group.
    package let sharing: KeyGroup.Use?
    /// `false` if the manual leaves the key out. See ``TableReader/unlist(_:)``.
    package var isListed: Bool = true
    /// The keys of each table in its value; empty if that has no tables.
    package var members: [KeyDeclaration] = []
}

/// The keys of one kind of a section, such as `sink = "kafka"`.
package struct VariantDeclaration: Sendable {
    package let name: String
    /// The key whose value selects this variant; `nil` if other keys imply it.
    package let selector: String?
    package let summary: String
    /// Lines of TOML.
    package let example: String
    package let isAllowedInSite: Bool
    package let keys: [KeyDeclaration]

    package var title: String { selector.map { "\($0) = \"\(name)\"" } ?? name }
}

/// All keys of a table.
package struct TableDeclaration: Sendable {
    package var keys: [KeyDeclaration] = []
    package var variants: [VariantDeclaration] = []
}

package struct SectionDeclaration: Sendable {
    package let name: String
    /// How many the file may have; `nil` for a section that does not repeat.
    package let limit: Int?
    package let summary: String
    package let isAllowedInSite: Bool
    package let table: TableDeclaration
    package let aliases: [Alias]

    package var header: String { limit == nil ? "[\(name)]" : "[[\(name)]]" }
}
