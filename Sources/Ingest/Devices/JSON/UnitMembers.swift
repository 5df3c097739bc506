import Catalogue
import Model

/// The members of a document that give the unit of a value beside them.
///
/// | document | value |
/// |---|---|
/// | `{"v":310,"u":"W"}`, `{"Value":310,"Unit":"W"}`, `{"state":"310","unit_of_measurement":"W"}` | that member |
/// | `{"Unit":"W","Values":{"1":310}}` | each of `Values` |
/// | `{"temp":"21.5","unit":"C"}` | the temperatures |
/// | `{"power":310,"power_unit":"W"}`, or `powerUnit` | `power` |
struct UnitMembers {
    private static let keys = ["u", "unit", "units", "uom", "unit_of_measurement"]
    private static let valueKeys: Set<Substring> = ["v", "val", "value", "values", "state", "reading"]

    /// By their paths in lower case.
    private var members: [String: (path: [UInt8], unit: String)] = [:]

    var isEmpty: Bool { members.isEmpty }

    mutating func add(_ text: ArraySlice<UInt8>, at path: [UInt8]) {
        guard text.count <= 12, members.count < Limits.valuesPerMessage,
            let unit = UnitTable.symbol(of: String(decoding: text, as: UTF8.self))
        else { return }
        members[String(decoding: path, as: UTF8.self).lowercased()] = (path, unit)
    }

    func member(beside path: [UInt8]) -> (path: [UInt8], unit: String)? {
        let name = String(decoding: path, as: UTF8.self).lowercased()
        if let own = members[name + "_unit"] ?? members[name + "unit"] { return own }
        var parts = name.split(separator: ".")
        if parts.dropLast().last == "values" { parts.removeLast() }
        guard let key = parts.popLast() else { return nil }
        let object = parts.map { $0 + "." }.joined()
        guard let member = Self.keys.lazy.compactMap({ members[object + $0] }).first else { return nil }
        let isTemperature =
            UnitConversion.quantity(of: member.unit) == "temperature"
            && MetricName(String(decoding: path, as: UTF8.self).split(separator: ".").last ?? "").isTemperature
        return Self.valueKeys.contains(key) || isTemperature ? member : nil
    }
}
