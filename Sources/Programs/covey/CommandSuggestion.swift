import ArgumentParser
import Console
import Settings
import TOMLConfiguration

/// Names the closest command for a mistyped one, which the parser would report as an unexpected argument.
enum CommandSuggestion {
    /// The error message; `nil` if the first word is a command or an option.
    static func errorMessage(_ words: [String]) -> String? {
        complaint(words, in: Covey.self, before: "covey")
    }

    private static func complaint(
        _ words: [String], in command: any ParsableCommand.Type, before path: String
    ) -> String? {
        let children = command.configuration.subcommands
        guard let word = words.first, !word.hasPrefix("-"), word != "help", !children.isEmpty else { return nil }
        let names = children.map { $0._commandName }
        if let index = names.firstIndex(of: word) {
            return complaint(Array(words.dropFirst()), in: children[index], before: path + " " + word)
        }
        let shown = children.filter { $0.configuration.shouldDisplay }.map { $0._commandName }
        let near = Suggestion.nearest(to: word, among: shown).map { "did you mean \(path) \($0)?" }
        // Another word after `covey devices` is a name to list.
        if command.configuration.defaultSubcommand?._commandName == "list" {
            return near.map {
                "unknown command \"\(cut(word, to: 40))\"; \($0) To list that name, write \(path) list NAME"
            }
        }
        let all = "the commands are " + shown.joined(separator: ", ")
        return "unknown command \"\(cut(word, to: 40))\"; \(near ?? all)"
    }
}
