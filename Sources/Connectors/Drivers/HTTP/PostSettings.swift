import ConnectorKit
import Devices
import Model
import Settings

struct PostSettings: DriverConnector {
    static let name = "http"
    static let isAllowedInSite = true
    static let summary =
        "Accepts HTTP POST messages, as well as forms and query strings from weather stations and webhooks. In a request to `/NAME`, the name replaces `{device}`, unless the payload names the device."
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
            "The address to listen on. The service can use ports 1024 and above.")
        tokenFile = table.optional(
            "token_file", .secretFile, unset: "anyone can send", inSite: true,
            "The token that senders must pass in `Authorization: Bearer …`, in `?token=…`, or as a weather station's `PASSWORD`."
        )
        format = table.payloadFormat()
        status = table.value(
            "answer_status", .integer(200...204), default: 200, inSite: true,
            "The HTTP status of a successful response. InfluxDB clients expect 204, and many Arduino sketches expect 200."
        )
        trimsSlash = table.value(
            "trim_slash", .flag, default: false, inSite: true,
            "Treats `/NAME/` as the same device as `/NAME`. Forms are always treated this way.")
        allowsBrowsers =
            table.optional(
                "allow_browsers", .flag, unset: "only with `token_file`", inSite: true,
                "Accepts requests from web pages. Without a token, any website that someone visits could then send readings."
            ) ?? (tokenFile != nil)
        guard let listen else { return nil }
        host = listen.host
        port = listen.port
        if tokenFile == nil, !listen.isLoopback {
            table.findings.note(
                at: table.valuePosition("listen"), "anyone who can reach \(listen) can add readings",
                suggestion: "set `token_file`")
        }
    }

    var listenAddress: HostPort? { HostPort(host: host, port: port) }
    var senderTokenFile: String? { tokenFile }
    var reach: DeviceReach { .anyGateway }

    var input: DeviceInput { .local(HTTPDriver(settings: self)) }
    var claims: [ResourceClaim] { [ResourceClaim(conflict: "two devices listen on port \(port) of \(host)")] }
}
