import ConnectorKit
import Devices
import Model
import Settings

struct PostSettings: DriverConnector {
    static let name = "http"
    static let isAllowedInSite = true
    static let summary =
        "Accepts messages by POST, and the forms and queries of weather stations and webhooks. The path `/NAME` replaces `{device}`, unless the payload names the device."
    static let example = #"listen = "0.0.0.0:8471""#
    static let namesDevices = true

    var host: String
    var port: Int
    var tokenFile: String?
    var format: PayloadFormat
    /// That of success.
    var status: Int
    var trimsSlash: Bool
    var allowsBrowsers: Bool

    init?(_ table: TableReader) {
        let listen = table.required(
            "listen", .hostPort(example: "0.0.0.0:8471"), example: #""0.0.0.0:8471""#, inSite: true,
            "The service may use ports from 1024 on.")
        tokenFile = table.optional(
            "token_file", .secretFile, unset: "everyone may send", inSite: true,
            "Senders give it in `Authorization: Bearer …`, in `?token=…`, or as the `PASSWORD` of a weather station.")
        format = table.payloadFormat()
        status = table.value(
            "answer_status", .integer(200...204), default: 200, inSite: true,
            "The status of success. InfluxDB's clients need 204, and many sketches 200.")
        trimsSlash = table.value(
            "trim_slash", .flag, default: false, inSite: true,
            "`/NAME/` is the same device as `/NAME`. For forms it always is.")
        allowsBrowsers = table.value(
            "allow_browsers", .flag, default: true, inSite: true,
            "`false` refuses the requests of web pages. Without a token, any site that a person visits could send readings."
        )
        guard let listen else { return nil }
        host = listen.host
        port = listen.port
        if tokenFile == nil, !listen.isLoopback {
            table.findings.note(
                at: table.valuePosition("listen"), "everyone who reaches \(listen) can add readings",
                suggestion: "set `token_file`")
        }
    }

    var listenAddress: HostPort? { HostPort(host: host, port: port) }
    var senderTokenFile: String? { tokenFile }
    var reach: DeviceReach { .anyGateway }

    var input: DeviceInput { .local(HTTPDriver(settings: self)) }
    var claims: [ResourceClaim] { [ResourceClaim(conflict: "two devices listen on port \(port) of \(host)")] }
}
