package import ConnectorKit
import Devices
import Model
package import Settings

extension SimulatedSettings: DriverConnector {
    package static let name = "simulated"
    package static let summary = "Makes up values, for trials and load tests."
    package static let example = #"wave = "sine""#

    package init(_ table: TableReader) {
        self.init()
        metric = table.value("metric", .metric, default: metric, "The name of the value.")
        unit = table.optional("unit", .unit, "The unit of the value.")
        wave = table.value(
            "wave", .choice, default: wave, "The shape of the signal. `edges` is a contact that changes at random.")
        period = table.value(
            "period", .duration(.milliseconds(10) ... .seconds(365 * 86_400)), default: period,
            "The length of one cycle, or the mean time between edges.")
        amplitude = table.value(
            "amplitude", .nonNegative, default: amplitude,
            "The amplitude of the sine, or the standard deviation of `noise`.")
        mean = table.value("mean", .number, default: mean, "The middle of the signal.")
        noise = table.value(
            "noise", .nonNegative, default: noise, "The standard deviation of the noise that is added to the sine.")
        interval = table.value(
            "interval", .duration(.milliseconds(1) ... .seconds(86_400)), default: interval,
            "The time between two samples.")
        seed = UInt64(
            table.value("seed", .integer(0...Int64.max), default: Int(seed), "The same seed gives the same values."))
    }

    package var input: DeviceInput { .sampled(SimulatedDriver(self)) }
}
