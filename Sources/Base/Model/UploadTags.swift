/// The names and values that an upload adds to each of its readings, such as the site and a customer.
package struct UploadTags: Hashable, Sendable {
    /// The tag by which the views and rules for many sites tell them apart.
    package static let siteName = "site"

    private var values: [String: String]

    package init(_ values: [String: String] = [:]) { self.values = values }

    package var isEmpty: Bool { values.isEmpty }

    /// By name.
    package var sorted: [(key: String, value: String)] { values.sorted(by: <) }

    package var site: String? {
        get { values[Self.siteName] }
        set { values[Self.siteName] = newValue }
    }

    /// Writes the member `tags`, if there are any.
    package func write(to json: inout JSONWriter) {
        guard !isEmpty else { return }
        json.key("tags")
        writeObject(to: &json)
    }

    package func writeObject(to json: inout JSONWriter) {
        json.object { json in for (name, value) in sorted { json.member(name, value) } }
    }
}

/// A gateway's name among those of many sites: `farm:north`. AWS and Azure both allow the colon in the names of
/// devices.
///
/// - Parameter site: `nil` unless the site shares its backend.
package func qualifiedName(of gateway: String, site: String?) -> String { site.map { "\($0):\(gateway)" } ?? gateway }
