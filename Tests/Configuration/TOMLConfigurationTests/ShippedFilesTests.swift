import ConnectorKit
import Testing

@testable import Settings
@testable import TOMLConfiguration

/// Tests of the files in `Config/` of the source tree.
@Suite struct ShippedFilesTests {
    /// The installed file of an earlier package, which has an example of most keys.
    private static let released: String = "Tests/Releases/covey.toml"

    private func text(_ name: String) throws -> String { try shipped("Config/" + name) }

    /// The file with all settings that are commented out enabled.
    private func uncommented(_ text: String) -> String {
        text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            guard line.hasPrefix("#"), let next = line.dropFirst().first, next == "[" || next.isLetter else {
                return line
            }
            return line.dropFirst()
        }.joined(separator: "\n")
    }

    @Test func theInstalledFileIsValidWithoutChanges() throws {
        let configuration = try loaded(text("covey.toml"))
        #expect(configuration.brokers.map(\.name) == ["local"])
        #expect(configuration.devices.map(\.id) == ["{device}"])
        #expect(configuration.uploads.isEmpty)
    }

    @Test func theInstalledFileHasTheSettingsOfTheReleasedOne() throws {
        #expect(try loaded(text("covey.toml")) == loaded(shipped(Self.released)))
    }

    @Test func theReleasedFileIsValidWithAllSettingsEnabled() throws {
        let configuration = try loaded(uncommented(shipped(Self.released)))
        #expect(configuration.uploads.count > 8 && configuration.devices.count > 8)
        let again = try loaded(described(uncommented(shipped(Self.released))))
        #expect(again.devices == configuration.devices && again.uploads == configuration.uploads)
        #expect(configuration.cluster != nil)
        #expect(again.monitoring == configuration.monitoring && again.api == configuration.api)
    }

    @Test func allKeysThatAreReadFromTheReleasedFileAreDeclared() throws {
        func names(_ keys: [KeyDeclaration]) -> [String] { keys.flatMap { [$0.name] + names($0.members) } }
        let file = try shipped(Self.released)
        let declared = Set(
            GatewayConfiguration.declarations.flatMap { names($0.table.keys + $0.table.variants.flatMap(\.keys)) })
        #expect(declared.count > 100)
        // A key that is read on a path which the declaration does not take would be missing in the manual.
        let read = try described(uncommented(file)).split(separator: "\n").filter { !$0.hasPrefix("[") }.map { line in
            String(line.drop { "# ".contains($0) }.prefix { $0.isLetter || $0 == "_" })
        }
        #expect(Set(read).subtracting(declared) == [])
    }

    @Test(arguments: [("Config/covey.toml", 3), (released, 26)])
    func theExamplesAreValidAndTheirDefaultsCorrect(path: String, leastDefaults: Int) throws {
        let lines = try shipped(path).split(separator: "\n", omittingEmptySubsequences: false)
        let defaults = lines.filter { $0.hasPrefix("#") && $0.contains("# default") }
        #expect(defaults.count >= leastDefaults)
        // The released file has the earlier default of `max_age`.
        let others = lines.filter { !defaults.contains($0) || $0.hasPrefix("#max_age") }
        var whole = try loaded(uncommented(lines.joined(separator: "\n")))
        var bare = try loaded(uncommented(others.joined(separator: "\n")))
        whole.notes = []
        bare.notes = []
        #expect(whole == bare)
    }

    @Test func theDemonstrationFilesAreValidWithTheirPlaceholdersReplaced() throws {
        var demo = try text("demo.toml")
        for (placeholder, value) in [
            ("@PAGE_PORT@", "8470"), ("@RECEIVER_PORT@", "8080"), ("@DIR@", "/tmp/demo"), ("@NAME@", "barn"),
            ("@CLUSTER_PORT@", "8472"), ("@SEEDS@", #""127.0.0.1:8473""#),
        ] {
            #expect(demo.contains(placeholder))
            demo = demo.split(separator: placeholder, omittingEmptySubsequences: false).joined(separator: value)
        }
        let site = try text("demo-site.toml").replacing(/@[A-Z_]+@/, with: "1883")
        let configuration = try loaded(demo).merging(SettingsFile(bytes: Array(site.utf8), path: "site")) { _ in nil }
        #expect(configuration.devices.count == 4 && configuration.siteNotes.isEmpty)
    }
}
