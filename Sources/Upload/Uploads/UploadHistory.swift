package import Model

/// The readings or windows that an upload sends.
package struct UploadSelection: Hashable, Sendable {
    package let filter: SeriesFilter
    /// `nil` if it sends readings.
    package let windowLength: Duration?
    /// Empty for the one that fits each series.
    package let aggregates: [String]

    package init(filter: SeriesFilter, windowLength: Duration? = nil, aggregates: [String] = []) {
        self.filter = filter
        self.windowLength = windowLength
        self.aggregates = aggregates
    }

    /// Four lists of texts (`only`, `except`, the endings of windows, the aggregates), and the length in seconds or 0.
    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        for words in [filter.only.map(\.pattern), filter.except.map(\.pattern), filter.windows, aggregates] {
            bytes.append(list: words) { $0.append(text: $1) }
        }
        bytes.append(varint: UInt64(windowLength?.components.seconds ?? 0))
        return bytes
    }

    fileprivate init(from reader: inout ByteReader) throws {
        let lists = try (0..<4).map { _ in
            try reader.list(limit: 1 << 16, "words") { try $0.text(limit: 1 << 16, "word") }
        }
        var filter = SeriesFilter(only: lists[0].map(Glob.init), except: lists[1].map(Glob.init))
        filter.windows = lists[2]
        let seconds = Int32(clamping: try reader.varint())
        self.init(filter: filter, windowLength: seconds > 0 ? .seconds(seconds) : nil, aggregates: lists[3])
    }
}

/// What the uploads of a gateway selected before they were edited. Readings and windows from before an edit may still
/// wait, here or on a board that is away, and the edit must not drop them.
package struct UploadHistory: Hashable, Sendable {
    package struct Former: Hashable, Sendable {
        package let selection: UploadSelection
        /// The time of the edit.
        package let until: UnixTime

        package func includes(_ series: Series, at time: UnixTime) -> Bool {
            time < until && selection.filter.includes(series)
        }
    }

    package struct Upload: Hashable, Sendable {
        let name: String
        /// A hash of the receiver.
        let target: UInt64
        let selection: UploadSelection
        /// The oldest first.
        var former: [Former] = []
        /// Progress is kept by name, and this name has got the receiver of another upload, which may be further behind.
        var needsResend = false

        package init(name: String, target: UInt64, selection: UploadSelection) {
            self.name = name
            self.target = target
            self.selection = selection
        }
    }

    /// For each upload. A further edit replaces the oldest.
    private static let formerLimit = 16

    private var uploads: [Upload] = []

    package init() {}

    package func former(of name: String) -> [Former] { uploads.first { $0.name == name }?.former ?? [] }

    package func needsResend(_ upload: Upload) -> Bool {
        uploads.contains { $0.needsResend && $0.name == upload.name && $0.target == upload.target }
    }

    package mutating func resendBegan(to name: String) {
        for index in uploads.indices where uploads[index].name == name { uploads[index].needsResend = false }
    }

    /// Records the present uploads, and forgets the others.
    package mutating func update(_ present: [Upload], at now: UnixTime) {
        uploads = present.map { upload in
            let named = uploads.first { $0.name == upload.name }
            let renamed = named?.target == upload.target ? nil : uploads.first { $0.target == upload.target }
            guard let earlier = renamed ?? named else { return upload }
            var former = earlier.former + [Former(selection: earlier.selection, until: now)]
            former.removeAll { $0.selection == upload.selection }
            // A further upload to the same receiver leaves the waiting readings to the first.
            let isFurther =
                renamed != nil && present.contains { $0.name == earlier.name && $0.target == earlier.target }
            if isFurther { former.removeAll { $0.selection.windowLength == nil } }
            var upload = upload
            upload.former = former.suffix(Self.formerLimit)
            upload.needsResend = named != nil && (renamed != nil || earlier.needsResend)
            return upload
        }
    }

    /// The byte 1 and a list of uploads, each with its name, target, selection, a list of selections with times, and a
    /// byte that is 1 if it needs a resend.
    package var encoded: [UInt8] {
        var bytes: [UInt8] = [1]
        bytes.append(list: uploads) { bytes, upload in
            bytes.append(text: upload.name)
            bytes.append(fixed: upload.target)
            bytes += upload.selection.encoded
            bytes.append(list: upload.former) { bytes, former in
                bytes += former.selection.encoded
                bytes.append(signed: former.until.rawValue)
            }
            bytes.append(upload.needsResend ? 1 : 0)
        }
        return bytes
    }

    package init(encoded: [UInt8]) throws {
        var reader = ByteReader(encoded)
        guard try reader.byte() == 1 else { throw FormatError.invalid("format") }
        uploads = try reader.list(limit: 1024, "uploads") { reader in
            var upload = Upload(
                name: try reader.text(limit: 1024, "name"), target: try reader.fixed(UInt64.self),
                selection: try UploadSelection(from: &reader))
            upload.former = try reader.list(limit: Self.formerLimit, "selections") {
                Former(selection: try UploadSelection(from: &$0), until: UnixTime(try $0.signed()))
            }
            upload.needsResend = try reader.byte() == 1
            return upload
        }
    }
}
