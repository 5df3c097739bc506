import ArgumentParser
import Commissioning
import Console
import ControlClient
import GatewayStatus
import Glibc
import Model
import Posix

struct WebCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "web", abstract: "Open the web page to the network, and print a QR code that signs a phone in.",
        discussion: """
            Every gateway of the cluster then serves the page with TLS, at web_listen of its [api], with the same tokens \
            and certificate. A later call prints the same code.
            """)

    @Flag(help: "Print the code for people who may look, but not switch or change anything.")
    var readOnly = false

    @Flag(help: "Sign everybody out: make new tokens and a new certificate.")
    var renew = false

    @Flag(help: "Close the page on all gateways, and revoke its tokens.")
    var off = false

    @Option(
        help: ArgumentHelp(
            "The name or IPv4 address for the code (default: the site's address, or else this board's).",
            valueName: "host"))
    var host: String?

    @Flag(help: "Print one JSON object.")
    var json = false

    @OptionGroup var daemon: DaemonOptions

    func validate() throws {
        if off, readOnly || renew || host != nil { throw ValidationError("--off goes only with --json and --socket") }
    }

    func run() throws {
        let offered = (host ?? FoundInterface.main?.host).map { [(name: "host", value: $0)] } ?? []
        let answer = try daemon.client.exchange(
            off ? "DELETE" : "POST", target("/v1/web", globs: [], off ? [] : offered + (renew ? [("renew", "1")] : [])))
        if let failure = answer.failure { throw failure }
        let page = answer.json
        let url = "https://\(host ?? page.text("host")):\(page["port"]?.integer ?? 0)/"
        let token = page.text(readOnly ? "read_token" : "control_token")
        let link = "\(url)#token=\(token)"
        let output = Output()
        if json {
            var json = JSONWriter()
            json.object { json in
                json.member("open", !off)
                guard !off else { return }
                json.member("url", url)
                json.member("link", link)
                json.member("token", token)
                json.member("role", readOnly ? "read" : "control")
                json.member("fingerprint", page.text("fingerprint"))
            }
            try output.line(String(decoding: json.bytes, as: UTF8.self))
        } else if off {
            try output.line("the page is closed; gateways that are away close theirs when they return")
        } else {
            let code = QRCode(link)?.lines(hasColour: isatty(STDOUT_FILENO) == 1 && environment("TERM") != "dumb")
            for line in code ?? ["for a QR code: sudo apt install libqrencode4"] { try output.line(line) }
            try output.line(link)
            try output.line("")
            for text in explanation(page) {
                for line in hanging("", text, to: Terminal.current.width) { try output.line(line) }
            }
        }
        try output.flush()
    }

    private func explanation(_ page: JSONValue) -> [String] {
        let digits = Array(page.text("fingerprint").uppercased().prefix(16))
        let fingerprint = stride(from: 0, to: digits.count, by: 2).map { String(digits[$0...].prefix(2)) }
        var texts = [
            readOnly
                ? "Whoever has this code may see all readings, but cannot change anything."
                : "Whoever has this code may switch relays and change setpoints; covey web --read-only prints one for guests.",
            "The browser warns that it does not know the certificate. Continue if its SHA-256 fingerprint begins with "
                + fingerprint.joined(separator: " ") + ".",
        ]
        if renew { texts.append("The earlier codes are no longer valid.") }
        if let end = page["expires_t"]?.integer, end < Int64(time(nil)) * 1000 {
            texts.append("The certificate has expired: covey web --renew makes a new one.")
        }
        if ["localhost", "127.0.0.1"].contains(host ?? page.text("host")) {
            texts.append("Only this machine can use that address: check its network, and web_listen in [api].")
        } else if host == nil, page["is_site_address"] != .flag(true) {
            texts.append("Reserve this address for the board in the router, or the link will stop working.")
        }
        return texts
    }
}
