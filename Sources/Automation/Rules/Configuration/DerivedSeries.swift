/// One `[[derived]]`.
package struct DerivedSeries: AgeLimited, Hashable, Sendable {
    /// Raw values are the words of the configuration.
    package enum Function: String, Hashable, Sendable, CaseIterable {
        case sum
        /// The first input minus all others.
        case difference
        /// The integral of the sum of powers in W or kW, in kWh.
        case energy
        case mean, min, max

        /// `true` if it has a result while any input is current. The others need all.
        package var toleratesGaps: Bool { [.mean, .min, .max].contains(self) }
    }

    package var name: String
    package var function: Function
    /// `DEVICE/METRIC` of each input.
    package var inputs: [String]
    package var interval = Duration.seconds(10)
    /// An input that is older counts as unknown.
    package var declaredAge: Duration?

    package init(name: String, function: Function, inputs: [String]) {
        self.name = name
        self.function = function
        self.inputs = inputs
    }
}
