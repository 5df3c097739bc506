package import Devices
import Model

/// `NAME=VALUE&NAME=VALUE`, as in the body of a form or the query of a URL.
package struct FormFields {
    /// Names by which weather stations and Shellys identify themselves.
    private static let identityNames = ["PASSKEY", "MAC", "ID", "id"]

    let all: [(name: String, value: String)]

    /// Some devices append their fields with a second `?`.
    package init(_ bytes: [UInt8]) {
        all = Self.fields(in: bytes).map { field in
            let name = field.prefix { $0 != UInt8(ascii: "=") }
            return (Self.unescaped(name), Self.unescaped(field.dropFirst(name.count + 1)))
        }
    }

    /// `true` if the payload begins with `NAME=`, which JSON never does.
    package static func isForm(_ payload: ArraySlice<UInt8>) -> Bool {
        let name = payload.prefix(Limits.metricNameBytes + 1).prefix { $0 > 0x20 && !"=\"{[,;&".utf8.contains($0) }
        return !name.isEmpty && payload.dropFirst(name.count).first == UInt8(ascii: "=")
    }

    /// What tells senders apart. A key is replaced by its hash. Scripts often count their requests in a numeric `id`.
    package var identity: String? {
        guard
            let field = all.first(where: {
                Self.identityNames.contains($0.name) && ($0.name != "id" || Double($0.value) == nil)
            }),
            !field.value.isEmpty
        else { return nil }
        // A hub of Acurite's passes several sensors on.
        let sensor = all.first { $0.name == "sensor" }.map { "-" + $0.value } ?? ""
        return (Credentials.isSecret(field.name) ? shortHash(field.value) : field.value) + sensor
    }

    /// The fields without credentials, as a JSON object.
    package var document: [UInt8] {
        JSONValue.object(
            all.filter { !Credentials.isSecret($0.name) }.map { .init(name: $0.name, value: .text($0.value)) }
        ).payload
    }

    private static func unescaped(_ text: ArraySlice<UInt8>) -> String {
        String(
            decoding: PlainValue.trimmed(percentDecoded(text.map { $0 == UInt8(ascii: "+") ? 0x20 : $0 }[...])),
            as: UTF8.self)
    }

    /// Sketches also separate their fields by lines, spaces, commas and semicolons. Those count only before a name.
    private static func fields(in bytes: [UInt8]) -> [ArraySlice<UInt8>] {
        var fields = [ArraySlice<UInt8>]()
        var start = 0
        for index in bytes.indices where fields.count <= Limits.valuesPerMessage {
            guard
                "&?".utf8.contains(bytes[index]) || " ,;\n".utf8.contains(bytes[index]) && isForm(bytes[(index + 1)...])
            else { continue }
            fields.append(bytes[start..<index])
            start = index + 1
        }
        return (fields + [bytes[start...]]).filter { $0.contains { $0 > 0x20 } }
    }
}

/// `form`: each field is a value. Those of Ecowitt's, Wunderground's and Ambient's weather stations get their units.
/// Passwords are no readings.
struct FormDecoder: Decoder {
    /// What weather stations say about themselves.
    private static let skipped: Set<String> = [
        "ID", "MAC", "stationtype", "softwaretype", "model", "freq", "dateutc", "action", "realtime", "rtfreq",
        "interval", "runtime", "heap",
    ]

    let settings: DecoderSettings

    /// Also what Arduino prints for a failed reading, and a placeholder that a Shelly could not fill.
    private static func isAbsence(_ value: String) -> Bool {
        Double(value) == -9999 || value.hasPrefix("--") || value.hasPrefix("${")
            || ["null", "nan", "inf", "ovf"].contains(value.lowercased())
    }

    func decode(_ message: Message) -> Decoded {
        Decoded { () throws(Rejection) in
            let text = try PlainValue.content(of: message)
            guard FormFields.isForm(text[...]) else {
                throw Rejection(.malformed, "\(excerpt(text)): expected NAME=VALUE&NAME=VALUE")
            }
            let fields = FormFields(text).all
            let isStation = fields.contains { ["dateutc", "stationtype", "PASSKEY", "softwaretype"].contains($0.name) }
            var members = [JSONValue.Member]()
            var absent = [String]()
            var seen = Set<String>()
            var rejections: [Rejection] = []
            var secrets = 0
            for (name, value) in fields where name != "PASSKEY" && name != "PASSWORD" {
                if isStation, settings.paths.isEmpty, Self.skipped.contains(name) { continue }
                if Credentials.isLogin(name, text: value) {
                    secrets += 1
                } else if Self.isAbsence(value) {
                    absent.append(settings.paths.first { $0.path == name }?.metric ?? name)
                } else if value.hasPrefix("{") || value.hasPrefix("[") {
                    rejections.append(
                        Rejection(.wrongType, "the field \(excerpt(name.utf8)) has a document: send that as the body"))
                } else if !seen.insert(name).inserted {
                    rejections.append(Rejection(.badName, "two fields are called \(excerpt(name.utf8))"))
                } else {
                    // Some stations pad their numbers with zeros.
                    let number =
                        isStation && !MetricName.isIdentifier(Array(name.utf8)) && name != "sensor"
                        ? try? PlainValue.number(Array(value.utf8)).value : nil
                    members.append(.init(name: name, value: number.map { .number("\($0)") } ?? .text(value)))
                }
            }
            var decoded =
                members.isEmpty
                ? Decoded()
                : DocumentDecoder(settings).decode(Message(topic: "", payload: JSONValue.object(members).payload))
            let time = fields.first { $0.name == "dateutc" }.flatMap { UnixTime(iso8601: $0.value) }
            for (index, found) in decoded.measurements.enumerated() {
                decoded.measurements[index].deviceTime = found.deviceTime ?? time
                guard case .number = found.value, found.unit == nil else { continue }
                decoded.measurements[index].unit = Units.weather(
                    settings.paths.first { $0.metric == found.metric }?.path ?? found.metric, isStation: isStation)
            }
            decoded.dropped.add(absent.count, .noValue)
            for metric in absent { decoded.addAbsent(metric) }
            decoded.dropped.add(secrets, .credential)
            decoded.rejections += rejections
            return decoded
        }
    }
}

extension DecoderKind {
    package static let form = DecoderKind("form", keys: [.paths, .units], make: { FormDecoder(settings: $0) })
}

extension Units {
    /// Other senders get only the units that a name states, as in `tempf`.
    fileprivate static func weather(_ name: String, isStation: Bool = true) -> String? {
        let plain = name.lowercased().filter { !$0.isNumber }
        // Other `wh…batt` are flags or levels.
        if ["wh40batt", "wh68batt", "wh80batt", "wh85batt", "wh90batt"].contains(name) { return "V" }
        return statedInName[plain] ?? (isStation ? ofStations[plain] : nil)
    }

    /// By the name in lower case, without its digits.
    private static let statedInName = table(
        """
        °F tempf tempinf indoortempf dewptf windchillf soiltempf; inHg baromrelin baromabsin baromin absbaromin; \
        mph windspeedmph windgustmph windspdmph_avgm windgustmph_m; in/h rainratein; % humidity humidityin indoorhumidity; \
        in rainin eventrainin dailyrainin weeklyrainin monthlyrainin yearlyrainin totalrainin lasthrainin hourrainin
        """)

    private static let ofStations = table(
        """
        °F tf_ch tf_co soil_ec_temp bgt wbgt pm_in_temp pm_in_temp_aqin; inHg vpd; mph maxdailygust; in/h rrain_piezo; \
        % humi_co soilmoisture soil_ec_hum leafwetness_ch leafwetness soilhum inhumi outhumi pm_in_humidity pm_in_humidity_aqin; \
        ° winddir winddir_avgm windgustdir windgustdir_m; W/m² solarradiation; km lightning lightning_distance; \
        in hourlyrainin erain_piezo hrain_piezo drain_piezo wrain_piezo mrain_piezo yrain_piezo lasthrain_piezo; \
        ppm co co_h coin coin_h co_in co_in_h co_in_aqin co_in_h_aqin; mm depth_ch thi_ch air_ch; cbar soiltens; \
        µg/m³ pm_ch pm_avg_h_ch pm_co pm_h_co pm pm_h pm_in pm_in_h pm_in_aqin pm_in_h_aqin; \
        V soilbatt tf_batt leaf_batt ldsbatt console_batt wscap_volt; °C intemp outtemp; hPa absbaro relbaro
        """)
}
