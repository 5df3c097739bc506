import ConnectorKit
import Devices
import Model
import Settings

struct SystemSettings: DriverConnector {
    static let name = "system"
    static let isAllowedInSite = true
    static let summary = "Reads the health of the board: temperature, undervoltage, load, memory, disk and clock."
    static let example = #"interval = "1 min""#

    let interval: Duration

    init(_ table: TableReader) { interval = table.interval(default: .seconds(60)) }

    var input: DeviceInput { .local(SystemDriver(interval: interval)) }
}
