package import Model
import Settings
package import TOMLConfiguration

/// The configuration for the replacement of a gateway: the old text, with the identity that it took from elsewhere.
package struct RestoredConfiguration: Sendable {
    package let text: String
    package let configuration: GatewayConfiguration

    /// - Parameters:
    ///   - text: The configuration of the gateway that is replaced.
    ///   - node: `nil` if the data directory has it.
    ///   - path: The new file, for relative paths.
    ///   - files: The contents of the files that are restored with it, by their paths. Its templates are among them.
    /// - Returns: `nil` if the text cannot be used, for example one of a later version.
    package init?(text: String, name: String, node: NodeID?, path: String, files: [String: [UInt8]] = [:]) {
        var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        guard
            case .success(var configuration) = GatewayConfiguration.load(
                text: text, path: path, files: .none, pendingFiles: files)
        else {
            return nil
        }
        // The name may have been the host name, and the node id is in the lost data directory.
        var added: [String] = []
        if configuration.gateway.name != name { added.append("name = \(TOMLText.quoted(name))") }
        if let node, configuration.gateway.node != node { added.append("node = \"\(node)\"") }
        if !added.isEmpty {
            let header = lines.firstIndex { line in
                let statement = line.prefix { $0 != "#" }.filter { !$0.isWhitespace }
                return statement == "[gateway]"
            }
            if let header {
                lines.insert(contentsOf: added, at: header + 1)
            } else {
                // Before the first table, or the lines would belong to the last one.
                let first = lines.firstIndex { $0.drop(while: \.isWhitespace).hasPrefix("[") } ?? lines.count
                lines.insert(contentsOf: ["[gateway]"] + added + [""], at: first)
            }
            guard
                case .success(let changed) = GatewayConfiguration.load(
                    text: lines.joined(separator: "\n"), path: path, files: .none, pendingFiles: files),
                changed.gateway.name == name, node == nil || changed.gateway.node == node
            else { return nil }
            configuration = changed
        }
        self.text = lines.joined(separator: "\n")
        self.configuration = configuration
    }
}
