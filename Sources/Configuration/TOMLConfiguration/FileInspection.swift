/// Files of `[cluster]` that this module cannot read.
package enum InspectedFiles: Sendable {
    case certificates(ClusterConfiguration.Certificates)
    /// The path of `key_file`.
    case clusterKey(String)
}

/// Checks files and returns their problems: the key of the file, the text, and `true` for a fault or `false` for a
/// note.
package typealias FileInspection = (InspectedFiles) -> [(key: String, text: String, isFault: Bool)]
