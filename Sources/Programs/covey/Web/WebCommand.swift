import APIDocuments
import ArgumentParser
import Commissioning
import Console
import APIClient
import FoundationEssentials
import GatewayStatus
import Glibc
import Model
import Posix

struct WebCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "web", abstract: "Turn on the web UI, and print a sign-in link with its QR code.",
        discussion: """
            Every gateway of the cluster then serves the web UI with TLS, at web_listen of its [api], with the same \
            tokens and certificate. Running the command again prints the same link.
            """)

    @Flag(help: "Print a link that allows viewing, but no switching or changes.")
    var readOnly = false

    @Flag(help: "Print a link that can also add alarms, relays, controls and uploads, for one hour.")
    var setup: Bool = false

    @Flag(help: "Sign everybody out: make new tokens and a new certificate.")
    var renew = false

    @Flag(help: "With --renew: keep the certificate, so that proxies continue to work.")
    var keepCertificate = false

    @Option(help: ArgumentHelp("Print a link for one phone, which can be revoked separately.", valueName: "name"))
    var phone: String?

    @Option(help: ArgumentHelp("Sign this phone out.", valueName: "name"))
    var revoke: String?

    @Flag(help: "List the phones that have a sign-in link of their own.")
    var list = false

    @Flag(help: "Print the certificate, for a proxy.")
    var certificate = false

    @Flag(help: "Turn off the web UI on all gateways, and revoke its tokens.")
    var off = false

    @Option(
        help: ArgumentHelp(
            "The name or IPv4 address in the link (default: public_url, the site's virtual IP, or this board's).",
            valueName: "host"))
    var host: String?

    @OptionGroup var format: FormatOptions

    @OptionGroup var daemon: DaemonOptions

    func validate() throws {
        let actions = [("--off", off), ("--revoke", revoke != nil), ("--list", list), ("--certificate", certificate)]
            .filter(\.1).map(\.0)
        if let action = actions.first, actions.count > 1 || readOnly || setup || renew || host != nil || phone != nil {
            throw ValidationError("\(action) can only be combined with --format and --socket")
        }
        if setup, readOnly { throw ValidationError("--setup cannot be combined with --read-only") }
        if keepCertificate, !renew { throw ValidationError("--keep-certificate goes with --renew") }
    }

    func run() throws {
        let output = Output()
        if list || certificate {
            try describe(request("GET", [:]).document(), to: output)
        } else if off || revoke != nil {
            _ = try request("DELETE", ["phone": revoke])
            let text =
                revoke.map { "\(printable($0)) is signed out; gateways that are away follow when they return" }
                ?? "the web UI is closed; gateways that are offline close theirs when they return"
            try output.line(format.isJSON ? #"{"open":\#(!off)}"# : text)
        } else {
            let page = try request(
                "POST",
                [
                    "host": host ?? FoundInterface.main?.host, "phone": phone,
                    "read_only": readOnly && phone != nil ? "1" : nil,
                    "renew": renew ? (keepCertificate ? "tokens" : "1") : nil, "setup": setup ? "1" : nil,
                ])
            try printCode(page.document(), to: output)
        }
        try output.flush()
        if renew || off || revoke != nil { for order in ordersInForce() { printMessage("still in force: \(order)") } }
    }

    private func request(_ method: String, _ parameters: KeyValuePairs<String, String?>) throws -> DaemonClient.Answer {
        let given = parameters.compactMap { name, value in value.map { (name: name, value: $0) } }
        let answer = try daemon.client.exchange(method, target("/v1/web", globs: [], given))
        if let failure = answer.failure { throw failure }
        return answer
    }

    private func describe(_ page: WebDocument, to output: Output) throws {
        if certificate {
            guard let bytes = [UInt8](hexText: page.certificate ?? ""), !bytes.isEmpty else {
                throw Failure(.unhealthy, "the web UI is closed: covey web opens it")
            }
            let text = Data(bytes).base64EncodedString(options: [.lineLength64Characters, .endLineWithLineFeed])
            for line in ["-----BEGIN CERTIFICATE-----", text, "-----END CERTIFICATE-----"] {
                try output.write(line + "\n")
            }
        } else if format.isJSON {
            try output.line(String(decoding: page.phones.json, as: UTF8.self))
        } else {
            let phones = page.phones.map { printable("\($0.name) (\($0.role))") }
            for line in phones.isEmpty ? ["no phone has a sign-in link of its own"] : phones { try output.line(line) }
        }
    }

    private func printCode(_ page: WebTokensDocument, to output: Output) throws {
        let url = publicURL(page) ?? "https://\(host ?? page.host):\(page.port)/"
        let token = page.phoneToken ?? (readOnly ? page.readToken : page.controlToken)
        let link = page.setupToken.map { "\(url)setup#token=\(token)&setup=\($0)" } ?? "\(url)#token=\(token)"
        guard !format.isJSON else {
            var json = JSONWriter()
            json.object { json in
                json.member("open", true)
                json.member("url", url)
                json.member("link", link)
                json.member("token", token)
                json.member("role", readOnly ? "read" : "control")
                if let setupToken = page.setupToken { json.member("setup_token", setupToken) }
                json.member("fingerprint", page.fingerprint)
            }
            return try output.line(String(decoding: json.bytes, as: UTF8.self))
        }
        let code = QRCode(link)?.lines(hasColour: isatty(STDOUT_FILENO) == 1 && environment("TERM") != "dumb")
        for line in code ?? ["for a QR code: sudo apt install libqrencode4"] { try output.line(line) }
        try output.line(link)
        try output.line("")
        for text in explanation(page) {
            for line in hanging("", text, to: Terminal.current.width) { try output.line(line) }
        }
    }

    private func publicURL(_ page: WebTokensDocument) -> String? { host == nil ? page.publicURL : nil }

    /// What a lost phone may have ordered. It outlasts its token.
    private func ordersInForce() -> [String] {
        let relays = (try? daemon.client.relays().relays) ?? []
        let silences = (try? daemon.client.document("/v1/alarms", as: AlarmsDocument.self).silences) ?? []
        let adjustments = (try? daemon.client.rules().adjustments) ?? []
        let retirements = (try? daemon.client.document("/v1/retired", as: [RetirementDocument].self)) ?? []
        var orders = relays.compactMap { relay in
            relay.overrideEnd.map { "the override of \(relay.device), until \($0.iso8601)" }
        }
        orders += silences.map { "the silence of \($0.pattern), until \($0.until.iso8601)" }
        orders += retirements.map { retirement in
            let action = retirement.successor == nil ? "retirement" : "replacement"
            return "the \(action) of \(retirement.device)" + (retirement.author.map { ", by \($0)" } ?? "")
        }
        let corrections = (try? daemon.client.document("/v1/corrections", as: [CorrectionDocument].self)) ?? []
        orders += corrections.compactMap { correction in
            correction.author.map {
                "correction \(correction.id) of \(correction.device)/\(correction.metric), by \($0)"
            }
        }
        return (orders + adjustments.map(\.text)).map { printable($0) }
    }

    private func explanation(_ page: WebTokensDocument) -> [String] {
        let digits = Array(page.fingerprint.uppercased().prefix(16))
        let fingerprint = stride(from: 0, to: digits.count, by: 2).map { String(digits[$0...].prefix(2)) }
        var texts = [
            readOnly
                ? "Whoever has this link may see all readings, but cannot change anything."
                : "Whoever has this link may switch relays and change setpoints; covey web --read-only prints one for guests."
        ]
        if setup {
            texts.append("For one hour, it also opens the set-up of alarms, relays, controls and uploads.")
        } else if !readOnly {
            texts.append("To add alarms, relays and uploads in the browser, run covey web --setup.")
        }
        if renew { texts.append("The earlier links are no longer valid.") }
        if let end = page.expiry, end < .now {
            texts.append("The certificate has expired: covey web --renew makes a new one.")
        }
        guard publicURL(page) == nil else { return texts }
        texts.append(
            "The browser warns that it does not know the certificate. Continue if its SHA-256 fingerprint begins with "
                + fingerprint.joined(separator: " ") + ".")
        if ["localhost", "127.0.0.1"].contains(host ?? page.host) {
            texts.append("Only this machine can use that address: check its network, and web_listen in [api].")
        } else if host == nil, !page.isSiteAddress {
            texts.append("Set a static IP address on this board, or the link will stop working.")
        }
        return texts
    }
}
