package import Model

/// A reading whose series and log are known from its surroundings, as queries report it.
package struct SeriesPoint: Hashable, Sendable {
    package let offset: Offset
    package let time: UnixTime
    package let value: Value
    package let quality: Quality
    package let deviceTime: UnixTime?

    package init(offset: Offset, time: UnixTime, value: Value, quality: Quality, deviceTime: UnixTime?) {
        self.offset = offset
        self.time = time
        self.value = value
        self.quality = quality
        self.deviceTime = deviceTime
    }
}

/// Points of one series in the columns of a cold block: offsets, times, the byte of a ``TrackForm``, and the track.
package enum PointList {
    /// - Parameter points: At least one.
    package static func encode(_ points: ArraySlice<SeriesPoint>) -> [UInt8] {
        var texts: [String] = []
        var places: [String: Int] = [:]
        let rows = points.map { point in
            var row = ColdRow(
                log: 0, series: 0, context: 0, kind: .number, quality: point.quality.rawValue,
                offset: point.offset.rawValue, uptime: point.time.rawValue &* 1000, bits: 0,
                deviceTime: point.deviceTime?.rawValue)
            switch point.value {
            case .number(let number): row.bits = number.bitPattern
            case .flag(let flag): (row.kind, row.bits) = (.flag, flag ? 1 : 0)
            case .text(let text):
                let place = places[text] ?? texts.count
                if place == texts.count { texts.append(text) }
                places[text] = place
                (row.kind, row.bits) = (.text, UInt64(place))
            }
            return row
        }
        var bytes: [UInt8] = []
        IntegerColumn.write(points.map { Int64(bitPattern: $0.offset.rawValue) }, isSteady: true, to: &bytes)
        IntegerColumn.write(points.map(\.time.rawValue), isSteady: true, to: &bytes)
        let track = TrackWriter(rows, texts: texts, first: nil)
        return bytes + [track.form] + track.bytes
    }

    package static func decode(_ bytes: [UInt8], count: Int) throws(FormatError) -> [SeriesPoint] {
        var reader = ByteReader(bytes, 0..<bytes.count)
        let offsets = try IntegerColumn.read(count, from: &reader)
        let times = try IntegerColumn.read(count, from: &reader)
        let form = try reader.byte()
        let values = try TrackValues.read(form, count, from: &reader)
        let qualities =
            form & TrackForm.hasQualities == 0
            ? nil
            : try IntegerColumn.read(count, from: &reader).map { (number) throws(FormatError) in
                guard let quality = UInt8(exactly: number).flatMap(Quality.init) else { throw .invalid("quality") }
                return quality
            }
        let timeForm = form >> TrackForm.deviceTimes
        let deviceTimes = try DeviceTimeTrack.read(
            timeForm, uptimes: timeForm == 0 ? [] : times.map { $0 &* 1000 }, first: nil, from: &reader)
        return offsets.indices.map { index in
            SeriesPoint(
                offset: Offset(UInt64(bitPattern: offsets[index])), time: UnixTime(times[index]),
                value: values[index], quality: qualities?[index] ?? .good,
                deviceTime: deviceTimes?.times[index].map(UnixTime.init))
        }
    }
}
