import Catalogue
import ConnectorKit
import Devices
import Modbus
import Model
import Settings

extension ModbusRegister {
    static let example = #"registers.voltage = { address = 0, table = "input", type = "f32" }"#

    /// - Parameter usual: Has the defaults.
    init(_ metric: String, _ table: TableReader, usual: ModbusRegister) {
        do { try Names.checkMetric(metric) } catch {
            table.findings.addError(
                at: table.position, "a key of `registers` \((error as? InvalidValue)?.message ?? "is invalid")")
        }
        self.init(metric: metric, address: 0)
        let numbered = table.optional(
            "register", Self.number,
            "The register number as most manuals print it, instead of `table` and `address`. Address 0 is 40001 or 400001 for holding registers, 30001 for input registers, 10001 for discrete inputs, and 1 for coils."
        )
        let isNumbered = table.has("register")
        if isNumbered { table.reject("address", "table", because: "follows from `register`") }
        self.table =
            table.when(!isNumbered, "without `register`") { Self.readTable(table, usual: usual) } ?? numbered?.table
            ?? .holding

        table.when(!self.table.hasBits, "with holding and input registers") { readForm(table, usual: usual) }
        let last = Int64(65_536 - range.count)
        address =
            table.when(!isNumbered, "without `register`") {
                table.required(
                    "address", .integer(0...last), example: "0", "The zero-based address, as sent in the request.")
            } ?? numbered?.address ?? 0
        if address > last { table.addError("register", "is too high for this type") }
        table.when(self.table == .holding || self.table == .coil, "with holding registers and coils") {
            readWriting(table)
        }
        noteManualNumber(table)
        if let numbered, numbered.table.hasBits {
            let hint =
                "this `register` is a \(numbered.table.rawValue) bit; for a holding register, write 40001 or more, or use `address`"
            table.suggest(["type": hint, "scale": hint, "unit": hint, "order": hint])
        }
        if isNumbered, let scaleAddress, abs(scaleAddress - address) > 9999,
            let meant = ModbusTable.place(ofNumber: scaleAddress)
        {
            table.addError(
                "scale_address", "counts from 0, even with `register`", suggestion: "did you mean \(meant.address)?")
        }
    }

    /// The keys that a template may set for all its registers.
    static func usual(in table: TableReader) -> ModbusRegister {
        var usual = ModbusRegister(metric: "", address: 0)
        usual.table = readTable(table, usual: usual)
        usual.readLayout(table, usual: usual)
        return usual
    }

    private static func readTable(_ table: TableReader, usual: ModbusRegister) -> ModbusTable {
        table.value("table", .choice, default: usual.table, "The kind of register.")
    }

    private mutating func readLayout(_ table: TableReader, usual: ModbusRegister) {
        layout = table.value(
            "type", ValueType<Layout>.choice.correcting(Self.otherTypeNames), default: usual.layout,
            "The data type: unsigned (`u`), signed (`i`) or floating point (`f`), with its number of bits. A register in °C or °F is `i16` by default."
        )
        order = table.value(
            "order", .choice, default: usual.order,
            "The byte order, where `a` is the most significant byte. `cdab` puts the low word first.")
    }

    private mutating func readForm(_ table: TableReader, usual: ModbusRegister) {
        readLayout(table, usual: usual)
        length =
            table.when(layout == .string, "with type = \"string\"") {
                table.required(
                    "length", .integer(1...125), example: "8", "The length of the string in registers of two bytes.")
            } ?? 1
        let bits = Int64(16 * layout.words)
        bit = table.when(layout.range != nil, "with whole numbers") {
            table.optional(
                "bit", .integer(0...(table.has("bit") ? bits : 64) - 1),
                "Reads one bit as a boolean. Bit 0 is the least significant.")
        }
        table.when(layout.range != nil && !table.has("bit"), "with whole numbers, without `bit`") { readField(table) }
        table.when(layout != .string && !table.has("bit") && !table.has("names"), "with numbers") {
            scale = table.value("scale", .number, default: 1, "The value is multiplied by this factor.")
            scaleAddress = table.optional(
                "scale_address", .integer(0...65_535),
                "The zero-based address of a register in the same table that holds the value's scale as a power of ten."
            )
            unit = table.optional("unit", .unit, "The unit of the result.")
            traits.kind = table.optional(
                "kind", .choice, unset: "inferred from name and unit",
                "How the value is interpreted, as in value rules. A `counter` is stored without its sign.")
            traits.role = table.optional(
                "role", .choice, unset: "inferred from the name", "The web UI shows `main` values first.")
            return ()
        }
        // Unsigned, it could not show frost.
        if ["°C", "°F"].contains(unit), layout == .u16, !table.has("type"), self.bits == nil { layout = .i16 }
        missing = table.when(layout != .string, "with numbers and bits") {
            table.optional(
                "missing", markers, unset: "the lowest of a signed type, the highest of u32 and u64, and NaN",
                "The raw values that mean \"not available\".")
        }
    }

    private mutating func readField(_ table: TableReader) {
        let byte = table.optional(
            "byte", ValueType<Byte>.choice, "Reads only that byte of the number's lowest 16 bits.")
        bits =
            table.optional(
                "bits", bitRange,
                "Reads the number in a range of bits, such as `[4, 7]`. Bit 0 is the least significant.")
            ?? byte.map { $0 == .high ? 8...15 : 0...7 }
        if table.has("bits") { table.reject("byte", because: "cannot be used with `bits`") }
        names =
            table.optional(
                "names", Self.codeNames,
                "Maps codes to strings, such as `{ 0 = \"off\", 1 = \"heating\" }`. An unlisted code such as 7 is stored as `code 7`."
            )
            ?? [:]
    }

    private enum Byte: String, CaseIterable {
        case high, low
    }

    private var bitRange: ValueType<ClosedRange<Int>> {
        let last = Int64(16 * layout.words - 1)
        return ValueType(ValueForm("array of the lowest and the highest bit", .array(.integer(0...63)))) { item in
            guard case .array(let items) = item.value, items.count == 2 else {
                throw InvalidValue("must have the lowest and the highest bit", suggestion: "for example [4, 7]")
            }
            // Manuals often name the highest bit first.
            let ends = try items.map { try Read.integer($0, in: 0...last) }.sorted()
            return ends[0]...ends[1]
        }
    }

    private static var codeNames: ValueType<[Int128: String]> {
        ValueType(ValueForm("table of strings", .table(.text), disclosure: .harmless)) { item in
            guard case .table(let table) = item.value, (1...Bounds.metrics).contains(table.entries.count) else {
                throw InvalidValue(
                    "must be a table of 1 to \(Bounds.metrics) strings", suggestion: #"{ 0 = "off", 1 = "heating" }"#)
            }
            var names: [Int128: String] = [:]
            for entry in table.entries {
                guard
                    let code = entry.key.hasPrefix("0x") ? Int128(entry.key.dropFirst(2), radix: 16) : Int128(entry.key)
                else {
                    throw InvalidValue(
                        "has \(quoted(entry.key)), which is not a numeric code",
                        suggestion: #"write it first: 0 = "off""#)
                }
                let name = try Read.text(entry.item)
                guard name.utf8.count <= Limits.textValueBytes else {
                    throw InvalidValue("has a string of more than \(Limits.textValueBytes) bytes for the code \(code)")
                }
                guard names.updateValue(name, forKey: code) == nil else {
                    throw InvalidValue("has the code \(code) twice")
                }
            }
            return names
        }
    }

    private mutating func readWriting(_ table: TableReader) {
        let isWritable = table.value(
            "writable", .flag, default: false,
            "Makes the metric's name a verb of `covey command`, with the value to write as its argument."
        )
        let limits = table.when(isWritable && !self.table.hasBits, "with a writable holding register") {
            (
                table.optional("min", .number, "The lowest value that may be written."),
                table.optional("max", .number, "The highest value that may be written.")
            )
        }
        guard isWritable else { return }
        let lowest = limits?.0 ?? -.greatestFiniteMagnitude
        let highest = limits?.1 ?? .greatestFiniteMagnitude
        guard lowest <= highest else { return table.addError("min", "must not be above `max`") }
        if layout == .string || bit != nil || bits != nil || !names.isEmpty || scaleAddress != nil || scale == 0 {
            table.addError(
                "writable", "needs a number without `bit`, `bits`, `byte`, `names` and `scale_address`, or a coil")
        }
        if !Names.isName(metric, of: "-_.", limit: 64) || ["on", "off", "override"].contains(metric) {
            table.addError(
                "writable", "makes \(quoted(metric)) a verb",
                suggestion: "use letters, digits, '-', '_' and '.', but not on, off or override")
        }
        writable = lowest...highest
    }

    /// Real addresses in these ranges are rare: SunSpec has only its header there.
    private func noteManualNumber(_ table: TableReader) {
        guard table.has("address"), (40_001...40_050).contains(address) || (30_001...30_010).contains(address) else {
            return
        }
        table.findings.note(
            at: table.valuePosition("address"),
            "`address` counts from 0, but \(address) looks like a register number from a manual",
            suggestion: "if the device refuses it, write register = \(address)")
    }

    private static var number: ValueType<(table: ModbusTable, address: Int)> {
        ValueType(ValueForm("1 to 465536", .integer(1...465_536))) { item in
            let number = try Read.integer(item, in: 1...465_536)
            guard let place = ModbusTable.place(ofNumber: number) else {
                throw InvalidValue(
                    "must be a number such as 40001 or 300001, not \(number)",
                    suggestion: "or use `table` and `address`")
            }
            return place
        }
    }

    /// A marker of a signed type may be written as its bits: 0x8000.
    private var markers: ValueType<[Int128]> {
        let range = layout.range
        return ValueType(ValueForm("array of up to 8 whole numbers", .array(.number(nil)))) { item in
            guard case .array(let items) = item.value, items.count <= 8 else {
                throw InvalidValue("must be an array of up to 8 whole numbers", suggestion: "for example [0xFFFF]")
            }
            return try items.map { item in
                let number = Int128(try Read.integer(item, in: .min ... .max))
                guard let range else { return number }
                let size = range.upperBound - range.lowerBound + 1
                guard (-size / 2..<size).contains(number) else {
                    throw InvalidValue("has \(number), which does not fit the type")
                }
                return number < range.lowerBound ? number + size : number > range.upperBound ? number - size : number
            }
        }
    }

    /// The words of manuals and of other programs.
    private static let otherTypeNames = Units.table(
        """
        i16 s16 int16 sint16 S16 INT16 short; i32 s32 int32 sint32 S32 INT32 long; i64 s64 int64 S64 INT64; \
        u16 uint16 U16 UINT16 word; u32 uint32 U32 UINT32 dword; u64 uint64 U64 UINT64; f32 float float32 FLOAT32 real; \
        f64 double float64 FLOAT64; string str text ascii
        """
    ).mapValues { "did you mean \"\($0)\"?" }.merging(
        Units.table("u16 u8 uint8 byte; i16 i8 s8 int8").mapValues {
            "write type = \"\($0)\", and byte = \"high\" or \"low\""
        }
    ) { $1 }
}
