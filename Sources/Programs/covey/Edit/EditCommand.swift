import APIClient
import APIDocuments
import ArgumentParser
import Commissioning
import Console
import Glibc
import Settings
import TOMLConfiguration

struct EditCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "edit", abstract: "Change the configuration in an editor, then check and apply it.",
        discussion: """
            In a site, one text has this board's settings and those that all boards share, and each new entry goes \
            where it belongs. A text with errors changes nothing, and is kept. The editor is $VISUAL, $EDITOR, or \
            else the system's.
            """)

    @Option(help: "The gateway's configuration.", completion: .file(extensions: ["toml"]))
    var config: String = ServiceCommand.configuration

    @Flag(
        help:
            "Apply the text even if it removes all that the boards share, moves the virtual IP, or a board refuses it.")
    var force: Bool = false

    @OptionGroup var daemon: DaemonOptions

    func run() throws {
        let path = absolutePath(config)
        try SetupFile(path: path).checkWritable()
        let dialog = Dialog(isOpen: isatty(STDIN_FILENO) == 1)
        let draft = try Draft(of: path)
        let opened = try StoredConfiguration(path: path).texts.joined
        let continues =
            draft.hasChanges && draft.isBased(on: opened)
            && dialog.agree("Continue with your last changes, which were not applied?", isProposed: true)
        if !continues, let kept = try draft.begin(with: opened) {
            printMessage("your last changes were not applied, and are kept in \(kept)")
        }
        while true {
            do {
                try openEditor(on: draft.path)
                try apply(draft.text, named: draft.path, basedOn: opened, at: path, dialog)
                break
            } catch let failure as Failure {
                let isCurrent = (try? StoredConfiguration(path: path).texts.joined) == opened
                printMessage(failure.message)
                if isCurrent, dialog.agree("Edit the text again?", isProposed: true) { continue }
                if draft.hasChanges { printMessage("your text is kept in \(draft.path)") }
                throw ExitCode(failure.code.rawValue)
            }
        }
        draft.remove()
        try offerMove(at: path, dialog)
    }

    private func openEditor(on file: String) throws {
        let editor: String =
            ["SUDO_EDITOR", "VISUAL", "EDITOR"].compactMap(environment).first { !$0.isEmpty } ?? "editor"
        // The editor may have arguments, and the path any character.
        setenv("COVEY_DRAFT", file, 1)
        guard system(editor + " \"$COVEY_DRAFT\"") == 0 else {
            throw Failure(
                .unhealthy, "nothing was changed, as \(editor) has failed; sudo EDITOR=nano covey edit uses nano")
        }
    }

    private func apply(_ text: String, named name: String, basedOn opened: String, at path: String, _ dialog: Dialog)
        throws
    {
        let stored = try StoredConfiguration(path: path)
        guard stored.texts.joined == opened else {
            if text == opened { return printMessage("nothing was changed") }
            throw Failure(
                .unhealthy,
                "nothing was changed, as someone else has changed the configuration meanwhile: "
                    + "run sudo covey edit again, and repeat your changes")
        }
        let installation = EditInstallation(
            client: daemon.client(ofConfiguration: path), dialog: dialog, isForced: force)
        try installation.run(installation.check(text, named: name, of: stored))
    }

    /// Entries that were added to `covey.toml` in another way stop with their board.
    private func offerMove(at path: String, _ dialog: Dialog) throws {
        guard case .success(let local) = GatewayConfiguration.load(path: path, files: .none),
            case let site = StoredSite(local), site.hasVersions
        else { return }
        let names = site.configuration.localEntries.filter { $0.reason == nil }.map(\.name.description)
        guard !names.isEmpty else { return }
        printMessage(
            printable("only this board has these, although any could run them: " + names.joined(separator: ", ")))
        guard dialog.agree("Give them to all boards?", isProposed: true) else { return }
        _ = try SiteMove(path: path, client: daemon.client(ofConfiguration: path)).run()
    }
}
