import Environment
import LogFormat

/// Distinguishes a ring from another file at the same path. A file that disappeared and is back may be an older image
/// of the same card, or another card.
struct RingFingerprint: Sendable {
    let store: StoreID
    let geometry: Geometry
    let segments: Int
    /// Segments that hold readings, newest first, with their generations; at most ``maxMarks``.
    let newestSegments: [(segment: Int, generation: UInt64)]
    /// Nothing was ever written to the ring.
    let isBlank: Bool

    static let maxMarks = 8

    /// `true` if `disk` holds this ring. Reads some segment headers, or all of them if the ring holds no readings.
    func matches(on disk: any Disk) -> Bool {
        guard disk.size / geometry.segmentBytes == segments else { return false }
        for mark in newestSegments {
            // A lost header proves nothing; the next one decides.
            guard case .found(let header, _) = header(on: disk, of: mark.segment) else { continue }
            return header.store == store && header.generation == mark.generation
        }
        guard newestSegments.isEmpty else { return false }
        let found = (0..<segments).map { header(on: disk, of: $0) }
        return found.allSatisfy { state in
            switch state {
            case .found(let header, _): !isBlank && header.store == store
            case .newer: false
            default: true
            }
        }
    }

    private func header(on disk: any Disk, of segment: Int) -> SegmentHeaderState {
        guard let bytes = try? disk.read(at: segment * geometry.segmentBytes, count: Geometry.headerBytes) else {
            return .unreadable
        }
        return SegmentHeaderState.read(bytes)
    }
}

extension RingLog {
    var fingerprint: RingFingerprint {
        let held = segments.indices.filter { segments[$0].held > 0 }
            .sorted { segments[$0].generation > segments[$1].generation }
        return RingFingerprint(
            store: store, geometry: options.geometry, segments: segments.count,
            newestSegments: held.prefix(RingFingerprint.maxMarks).map { ($0, segments[$0].generation) },
            isBlank: isBlank)
    }
}
