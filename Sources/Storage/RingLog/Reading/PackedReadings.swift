import Model

/// Readings as plain records of 48 bytes, which are cheap to sort, and of which a page holds many. A reading is made
/// again when it is taken out.
package struct PackedReadings: Sendable, RandomAccessCollection {
    private struct Record: Sendable {
        let time: UnixTime
        let offset: Offset
        let uptime: Microseconds
        /// The bits of a number, 0 or 1, or a place in ``PackedReadings/texts``.
        var value: UInt64
        let deviceTime: UnixTime
        let series: UInt32
        let form: UInt32
    }

    /// What many readings have in common.
    private struct Form: Hashable, Sendable {
        enum Kind: Sendable {
            case number, flag, text
        }

        let log: LogID
        let boot: BootID
        let wallOffset: Microseconds
        let isClockTrusted: Bool
        let isTimeTrusted: Bool
        let hasDeviceTime: Bool
        let quality: Quality
        let kind: Kind
    }

    package static let bytesPerReading: Int = MemoryLayout<Record>.stride

    private var records: [Record] = []
    private var series: [Series] = []
    private var seriesPlaces: [Series: UInt32] = [:]
    private var forms: [Form] = []
    private var formPlaces: [Form: UInt32] = [:]
    private var texts: [String] = []

    package var startIndex: Int { 0 }
    package var endIndex: Int { records.count }

    package subscript(index: Int) -> TimedReading {
        let record = records[index]
        let form = forms[Int(record.form)]
        let value: Value =
            switch form.kind {
            case .number: .number(Double(bitPattern: record.value))
            case .flag: .flag(record.value == 1)
            case .text: .text(texts[Int(record.value)])
            }
        let timestamp = Timestamp(
            boot: form.boot, uptime: record.uptime, wallOffset: form.wallOffset, isTrusted: form.isClockTrusted)
        let reading = Reading(
            series: series[Int(record.series)], timestamp: timestamp, value: value, quality: form.quality,
            deviceTime: form.hasDeviceTime ? record.deviceTime : nil)
        return TimedReading(
            stored: StoredReading(log: form.log, offset: record.offset, reading: reading), time: record.time,
            isTrusted: form.isTimeTrusted)
    }

    mutating func append(_ reading: Reading, at place: QueryPlace, isTrusted: Bool) {
        let (kind, bits) = pack(reading.value)
        let timestamp = reading.timestamp
        let form = Form(
            log: place.log, boot: timestamp.boot, wallOffset: timestamp.wallOffset, isClockTrusted: timestamp.isTrusted,
            isTimeTrusted: isTrusted, hasDeviceTime: reading.deviceTime != nil, quality: reading.quality, kind: kind)
        let last = records.last?.form
        let formPlace =
            last.flatMap { forms[Int($0)] == form ? $0 : nil } ?? Self.place(of: form, in: &forms, &formPlaces)
        records.append(
            Record(
                time: place.time, offset: place.offset, uptime: timestamp.uptime, value: bits,
                deviceTime: reading.deviceTime ?? UnixTime(0),
                series: Self.place(of: reading.series, in: &series, &seriesPlaces), form: formPlace))
    }

    private mutating func pack(_ value: Value) -> (kind: Form.Kind, bits: UInt64) {
        switch value {
        case .number(let number): return (.number, number.bitPattern)
        case .flag(let flag): return (.flag, flag ? 1 : 0)
        case .text(let text):
            texts.append(text)
            return (.text, UInt64(texts.count - 1))
        }
    }

    private static func place<Item: Hashable>(of item: Item, in all: inout [Item], _ places: inout [Item: UInt32])
        -> UInt32
    {
        if let known = places[item] { return known }
        places[item] = UInt32(all.count)
        all.append(item)
        return UInt32(all.count - 1)
    }

    /// Sorts them by their ``QueryPlace``.
    mutating func sort(newestFirst: Bool) {
        let logs = forms.map(\.log)
        func precedes(_ left: Record, _ right: Record) -> Bool {
            guard left.time == right.time else { return left.time < right.time }
            return QueryPlace(time: left.time, log: logs[Int(left.form)], offset: left.offset)
                < QueryPlace(time: right.time, log: logs[Int(right.form)], offset: right.offset)
        }
        records.sort { newestFirst ? precedes($1, $0) : precedes($0, $1) }
    }

    mutating func keepFirst(_ count: Int) {
        guard count < records.count else { return }
        records.removeLast(records.count - count)
        guard !texts.isEmpty else { return }
        let all = exchange(&texts, with: [])
        for index in records.indices where forms[Int(records[index].form)].kind == .text {
            texts.append(all[Int(records[index].value)])
            records[index].value = UInt64(texts.count - 1)
        }
    }
}
