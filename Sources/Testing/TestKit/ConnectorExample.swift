import Glibc

/// The example of a connector, changed so that it reaches nothing outside of a test.
package final class ConnectorExample: Sendable {
    /// A configuration with a broker and the connector. Its paths lead into a folder that does not exist.
    package let text: String
    private let folder: String

    /// - Parameters:
    ///   - head: The lines of its section before the example.
    ///   - port: Replaces all addresses, on the loopback.
    package init(head: String, example: String, port: Int) throws {
        var template = Array("/tmp/covey-contract-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw ChildFailure(description: "no folder in /tmp can be made") }
        folder = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        let local =
            example
            .replacing(#/(\d+\.\d+\.\d+\.\d+|[a-z]+\.example)(:\d+)?/#, with: "127.0.0.1:\(port)")
            .replacing("\"/", with: "\"\(folder)/missing/")
        text = "[[broker]]\nname = 'b'\nurl = 'mqtt://127.0.0.1:\(port)'\n\(head)\n\(local)\n"
    }

    /// Creates the folders of the example's paths.
    package func makeFolders() {
        for match in text.matches(of: #/"(/tmp/[^"]*)/[^"/]*"/#) { _ = system("mkdir -p '\(match.1)'") }
    }

    // The folder contains only files of this example.
    deinit { _ = system("rm -rf '\(folder)'") }
}
