import Commissioning
import ConnectorKit
import Glibc
import Posix
import Testing

struct WritablePathsTests {
    @Test(
        arguments: [
            ("ReadWritePaths=/mnt/ssd", 1), ("ReadWritePaths=-/mnt/ssd", 0), ("#ReadWritePaths=/mnt/ssd", 0),
            ("ReadWritePaths = -/srv /var/lib/covey \\\n \"/mnt/ssd\"", 1),
            ("ReadWritePaths=/mnt/ssd\nReadWritePaths=", 0),
        ] as [(String, Int)])
    func `a path without a dash is a warning`(lines: String, count: Int) throws {
        var template = Array("/tmp/covey-units-XXXXXX".utf8CString)
        try #require(mkdtemp(&template) != nil)
        let folder = String(decoding: template.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
        let file = folder + "/covey.service.d/override.conf"
        defer { for path in [file, File.parent(of: file), folder] { remove(path) } }
        try File.makeDirectory(File.parent(of: file))
        try File.replace(file, with: Array("[Service]\n\(lines)\n".utf8))
        let findings = WritablePaths.findings(in: folder)
        #expect(findings.count == count)
        #expect(findings.allSatisfy { $0.remedy?.hasPrefix("write ReadWritePaths=-/mnt/ssd in \(file)") == true })
    }
}
