import ConnectorKit
import Decoders
import Devices
import HTTPClient
import Model
import Settings
import Uploads

struct URLSettings: DriverConnector {
    static let name = "url"
    static let isAllowedInSite = true
    static let summary =
        "Polls a URL with GET, and treats each response as one message. For this driver, the default `timeout` is 30 s for the whole request."
    static let example = #"url = "http://10.0.0.9:80/status""#
    static let namesDevices = true
    static let otherNames = ["rest", "poll", "http-poll"]

    var request: HTTPSinkConfiguration
    var format: PayloadFormat
    var interval: Duration
    /// `true` if a device that asks for the password itself gets it.
    private(set) var mayUseBasic: Bool = true
    private var isShared: Bool

    init?(_ table: TableReader) {
        let request = HTTPSinkConfiguration(
            table, example: "http://10.0.0.9/status", mayCompress: false, mayConfirm: false)
        let usesDigest = table.when(table.has("username"), "with `username`") {
            table.optional(
                "digest", .flag, unset: "over `http://`, whichever the device asks for", inSite: true,
                "`true` uses only digest authentication, which never sends the password. `false` sends it without being asked."
            )
        }
        format = table.payloadFormat(isPolled: true)
        table.requireNaming(format)
        interval = table.interval()
        isShared = table.isShared()
        guard let request else { return nil }
        self.request = request
        let declared = usesDigest.flatMap(\.self)
        self.request.usesDigest = declared ?? (request.username != nil && !request.url.lowercased().hasPrefix("https:"))
        mayUseBasic = declared != true
        if format.decoder == .shelly { format.decoding.metric = Self.component(in: request.url) }
        // A device that trickles would delay the next reading.
        self.request.timeout = .total(request.timeout.patience)
    }

    /// `switch:0` for `/rpc/Switch.GetStatus?id=0` of a Shelly; `nil` if the URL asks for the whole device.
    private static func component(in url: String) -> String? {
        let parts = url.lowercased().split(separator: "?", maxSplits: 1)
        guard let method = parts[0].split(separator: "/").last, method.hasSuffix(".getstatus"),
            method != "shelly.getstatus"
        else { return nil }
        let id = parts.dropFirst().first?.split(separator: "&").first { $0.hasPrefix("id=") }?.dropFirst(3)
        return method.prefix { $0 != "." } + (id.map { ":" + $0 } ?? "")
    }

    /// The rest of the URL may have a key, and so is never part of a message.
    var server: HostPort {
        let parts = Address.parts(request.url)
        let address = parts.flatMap { Address.split($0.authority) }
        return HostPort(
            host: address?.host.lowercased() ?? "",
            port: address?.port ?? (parts?.scheme.lowercased() == "https" ? 443 : 80))
    }

    var input: DeviceInput { .local(URLDriver(settings: self)) }
    var reach: DeviceReach { isShared ? .polled(server) : .board }

    var polledValues: [String] {
        isShared && !server.isLoopback ? ["the page \(shortHash(request.url)) of \(server)"] : []
    }
}
