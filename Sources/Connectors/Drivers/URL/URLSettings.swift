import ConnectorKit
import Devices
import HTTPClient
import Model
import Settings
import Uploads

struct URLSettings: DriverConnector {
    static let name = "url"
    static let summary = "Polls a URL by GET. Each answer is one message."
    static let example = #"url = "http://10.0.0.9:80/status""#
    static let namesDevices = true
    static let otherNames = ["rest", "poll", "http-poll"]

    var request: HTTPSinkConfiguration
    var format: PayloadFormat
    var interval: Duration
    private var isShared: Bool

    init?(_ table: TableReader) {
        let request = HTTPSinkConfiguration(
            table, example: "http://10.0.0.9/status", mayCompress: false, mayConfirm: false)
        format = table.payloadFormat()
        table.requireNaming(format)
        interval = table.interval()
        isShared = table.isShared()
        guard let request else { return nil }
        self.request = request
        // A device that trickles would delay the next reading.
        self.request.timeout = .total(request.timeout.patience)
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
