import Model

/// The contents of `files.json`: the files that this directory should have, and those that it has lost.
///
/// A file enters it after it was written, and leaves it before it is removed. So a power cut makes no file look lost.
struct Inventory: Equatable, Sendable {
    private static let lossLimit = 64

    var expected: Set<String> = []
    /// The latest loss of each file, the oldest first.
    var losses: [DataLoss] = []

    init() {}

    /// `nil` unless the bytes are a JSON object.
    init?(encoded: [UInt8]) {
        guard let json = JSONValue(encoded), let files = json["files"] else { return nil }
        expected = Set(files.elements.map(\.plain).filter { DataFile(path: $0) != nil })
        losses = (json["losses"]?.elements ?? []).suffix(Self.lossLimit).map {
            DataLoss(file: $0.text("file"), text: $0.text("text"), time: UnixTime($0["t"]?.integer ?? 0))
        }
    }

    var encoded: [UInt8] {
        var json = JSONWriter()
        json.object { json in
            json.list("files", expected.sorted())
            json.key("losses")
            json.array { json in
                for loss in losses {
                    json.object { json in
                        json.member("file", loss.file)
                        json.member("text", loss.text)
                        json.member("t", loss.time.rawValue)
                    }
                }
            }
        }
        return json.bytes
    }

    mutating func record(_ loss: DataLoss) {
        losses = Array((losses.filter { $0.file != loss.file } + [loss]).suffix(Self.lossLimit))
    }
}
