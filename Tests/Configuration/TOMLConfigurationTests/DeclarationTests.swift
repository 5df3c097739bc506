import Settings
import Testing

@Suite("A key is declared by the call that reads it")
struct DeclarationTests {
    private static func read(_ document: DocumentReader) -> Duration? {
        document.section("pump", "A pump.") { table in
            let isTimed = table.value("timed", .flag, default: false, "Stops by itself.")
            return table.when(isTimed, "with timed = true") {
                table.value(
                    "run_time", .duration(.seconds(1) ... .seconds(60)), default: .seconds(5), "How long it runs.")
            }
        }
    }

    private func outcome(_ text: String) -> String {
        do {
            return try SettingsFile(bytes: Array(text.utf8), path: "p").read(files: .none, describes: true, Self.read)
                .description
        } catch {
            return error.description
        }
    }

    @Test func `the declaration has keys that the defaults do not reach`() {
        let keys = SettingsFile.declarations(Self.read).flatMap(\.table.keys)
        #expect(keys.map(\.name) == ["timed", "run_time"])
        #expect(keys.map(\.condition) == [nil, "with timed = true"])
        #expect(keys.last?.form.text == "1 s to 1 min")
    }

    @Test func `the description has the keys that apply, with their defaults`() {
        #expect(outcome("") == "[pump]\ntimed = false\n")
        #expect(outcome("[pump]\ntimed = true") == "[pump]\ntimed = true\nrun_time = \"5 s\"\n")
    }

    @Test func `messages about other keys follow from the declaration`() {
        #expect(
            outcome("[pump]\nrun_time = '2 s'")
                == "p:2:1: `run_time` has no meaning in [pump] (it applies with timed = true)")
        #expect(
            outcome("[pump]\nruntime = '2 s'") == "p:2:1: unknown key `runtime` in [pump] (did you mean `run_time`?)")
    }
}
