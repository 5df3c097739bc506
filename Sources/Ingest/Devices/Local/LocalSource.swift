/// The settings of a driver that reads something on or near the board.
package enum LocalSource: Hashable, Sendable {
    case exec(ExecSettings)
    case file(FileSettings)
    case system(interval: Duration)
    case modbus(ModbusSettings)
    case http(PostSettings)
    case bluetooth(BluetoothSettings)
}

/// How the payloads of a driver are decoded, and how they name their device.
package struct PayloadFormat: Hashable, Sendable {
    package var decoder: DecoderKind
    package var decoding: DecoderSettings
    /// ``DeviceNaming/level`` if the payload does not name it.
    package var naming: DeviceNaming

    package init(_ decoder: DecoderKind, decoding: DecoderSettings = DecoderSettings(), naming: DeviceNaming = .level) {
        self.decoder = decoder
        self.decoding = decoding
        self.naming = naming
    }
}

package struct ExecSettings: Hashable, Sendable {
    /// The program and its arguments.
    package var command: [String]
    package var format: PayloadFormat
    /// `nil` for a program that keeps running.
    package var interval: Duration?
    /// Limit for a run with an interval, or else for the time between two lines.
    package var timeout: Duration?
    /// Files below `/dev` that the service's sandbox must allow.
    package var devices: [String] = []

    package init(command: [String], format: PayloadFormat) {
        self.command = command
        self.format = format
    }
}

package struct FileSettings: Hashable, Sendable {
    /// A shell pattern. One of its components may be `{device}`.
    package var path: String
    package var interval: Duration
    package var metric: String?
    package var unit: String?

    package init(path: String, interval: Duration, metric: String? = nil, unit: String? = nil) {
        self.path = path
        self.interval = interval
        self.metric = metric
        self.unit = unit
    }
}

package struct PostSettings: Hashable, Sendable {
    package var host: String
    package var port: Int
    package var tokenFile: String?
    package var format: PayloadFormat

    package init(host: String, port: Int, tokenFile: String?, format: PayloadFormat) {
        self.host = host
        self.port = port
        self.tokenFile = tokenFile
        self.format = format
    }
}

package struct BluetoothSettings: Hashable, Sendable {
    package var adapter: String
    /// In upper case; empty for all beacons.
    package var addresses: [String]
    /// An unchanged advertisement is stored again after this time.
    package var interval: Duration

    package init(adapter: String, addresses: [String], interval: Duration) {
        self.adapter = adapter
        self.addresses = addresses
        self.interval = interval
    }
}
