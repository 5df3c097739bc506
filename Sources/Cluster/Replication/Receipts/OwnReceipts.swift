import Model

/// This gateway's receipts for one log at one sink: ranges that the sink accepted or refused, and the version of the
/// gossip that contains each.
///
/// A claim has room for ``UploadClaim/maxReceipts`` accepted ranges and, separately, for ``UploadClaim/maxRefusals``
/// refused ones. When either list is full, the oldest two adjacent receipts of that kind are merged: run digests can be
/// added up. If none can be merged, the oldest receipt of that kind is dropped, and peers that missed it upload its
/// readings once more.
struct OwnReceipts: Hashable, Sendable {
    struct Entry: Hashable, Sendable {
        var receipt: UploadReceipt
        /// Number of the first claim that contained the receipt; `nil` before that claim.
        var claim: UInt64?
        /// Version of this gateway's gossip that contains that claim; `nil` until ``setVersionOfNextClaim(_:)``.
        var version: UInt64?
    }

    /// Why a range waits for its digest, to become a receipt.
    enum PendingKind: Hashable, Sendable {
        /// The sink has just answered.
        case accepted, refused
        /// The receipt is published again, for peers that have missed it.
        case acceptedEarlier, refusedEarlier

        /// The most ranges of this kind; the oldest gives way.
        fileprivate var limit: Int {
            switch self {
            // More than the chunks that are accepted while one digest is read.
            case .accepted: 64
            case .refused: UploadClaim.maxRefusals
            case .acceptedEarlier, .refusedEarlier: .max
            }
        }
    }

    private struct Pending: Hashable, Sendable {
        let range: Range<Offset>
        let kind: PendingKind
    }

    /// Accepted and refused ranges, oldest first.
    private(set) var entries: [Entry] = []
    /// Oldest first.
    private var pending: [Pending] = []
    /// Refusals that have left the claim, oldest first. Their readings may be evicted before a peer has the receipt,
    /// and that peer cannot confirm a refusal itself unless it has good readings to upload.
    private(set) var formerRefusals: [UploadReceipt] = []
    var needsDigests: Bool { !pending.isEmpty }
    private var claims: UInt64 = 0
    private var versions: UInt64 = 0

    /// They take 8 KiB.
    private static let maxFormerRefusals: Int = 256

    /// The ranges that wait for their digest: by the order of `kinds`, and then the oldest first.
    func pendingRanges(_ kinds: PendingKind...) -> [Range<Offset>] {
        pending.isEmpty ? [] : kinds.flatMap { kind in pending.lazy.filter { $0.kind == kind }.map(\.range) }
    }

    mutating func addPending(_ range: Range<Offset>, _ kind: PendingKind) {
        let isCovered =
            switch kind {
            case .accepted, .refused: false
            case .acceptedEarlier: isPending(range, .accepted)
            case .refusedEarlier: isPending(range, .refused)
            }
        guard !isCovered, !isPending(range, kind) else { return }
        pending.append(Pending(range: range, kind: kind))
        let places = pending.indices.filter { pending[$0].kind == kind }
        if places.count > kind.limit { pending.remove(at: places[0]) }
    }

    private func isPending(_ range: Range<Offset>, _ kind: PendingKind) -> Bool {
        pending.contains(Pending(range: range, kind: kind))
    }

    /// Puts one of the ``formerRefusals`` into the claim again.
    mutating func republishFormer(_ refusal: UploadReceipt) {
        add(refusal.range, refusal.digest, isRefused: true, isNew: false)
    }

    /// Creates the receipts for `range` when its digest is computed. `nil`: the range cannot be read. Returns `true` if
    /// there is a new receipt.
    mutating func setDigest(of range: Range<Offset>, _ digest: UInt64?) -> Bool {
        let isNew = isPending(range, .accepted)
        let isNewRefusal = isPending(range, .refused)
        let isUploaded = isNew || isPending(range, .acceptedEarlier)
        let isRefused = isNewRefusal || isPending(range, .refusedEarlier)
        guard isRefused || isUploaded else { return false }
        pending.removeAll { $0.range == range }
        guard let digest else { return false }
        if isRefused { add(range, digest, isRefused: true, isNew: isNewRefusal) }
        if isUploaded { add(range, digest, isRefused: false, isNew: isNew) }
        return true
    }

    /// A receipt that is published again must not hold up uploads. With version 0, it counts as known to all peers.
    private mutating func add(_ range: Range<Offset>, _ digest: UInt64, isRefused: Bool, isNew: Bool) {
        let known: UInt64? = isNew ? nil : 0
        add(
            Entry(
                receipt: UploadReceipt(range: range, digest: digest, isRefused: isRefused), claim: known, version: known
            ))
    }

    mutating func add(_ receipt: UploadReceipt) { add(Entry(receipt: receipt)) }

    private mutating func add(_ entry: Entry) {
        guard !entries.contains(where: { $0.receipt == entry.receipt }) else { return }
        entries.append(entry)
        formerRefusals.removeAll { $0 == entry.receipt }
        let isRefused = entry.receipt.isRefused
        let room = isRefused ? UploadClaim.maxRefusals : UploadClaim.maxReceipts
        if entries.count(where: { $0.receipt.isRefused == isRefused }) > room { makeRoom(isRefused: isRefused) }
    }

    private mutating func makeRoom(isRefused: Bool) {
        for index in entries.indices where entries[index].receipt.isRefused == isRefused {
            let one = entries[index].receipt
            guard let next = entries.indices.dropFirst(index + 1).first(where: { entries[$0].receipt.touches(one) }),
                one.range.length + entries[next].receipt.range.length <= UInt64(UploadClaim.receiptReadings)
            else { continue }
            let other = entries[next]
            let claims = [entries[index].claim, other.claim]
            let versions = [entries[index].version, other.version]
            let low = min(one.range.lowerBound, other.receipt.range.lowerBound)
            let high = max(one.range.upperBound, other.receipt.range.upperBound)
            // A peer has the merged receipt only if it has both parts.
            entries[index] = Entry(
                receipt: UploadReceipt(
                    range: low..<high, digest: one.digest &+ other.receipt.digest, isRefused: isRefused),
                claim: claims.contains(nil) ? nil : claims.compactMap(\.self).max(),
                version: versions.contains(nil) ? nil : versions.compactMap(\.self).max())
            entries.remove(at: next)
            return
        }
        guard let oldest = entries.firstIndex(where: { $0.receipt.isRefused == isRefused }) else { return }
        let dropped = entries.remove(at: oldest).receipt
        if isRefused { formerRefusals = formerRefusals.suffix(Self.maxFormerRefusals - 1) + [dropped] }
    }

    /// Call this when a claim with all entries is published.
    mutating func recordClaim() {
        claims += 1
        for index in entries.indices where entries[index].claim == nil { entries[index].claim = claims }
    }

    /// Sets the gossip version of the oldest claim without one: versions arrive in the order of the claims.
    mutating func setVersionOfNextClaim(_ version: UInt64) {
        versions += 1
        for index in entries.indices where entries[index].claim == versions { entries[index].version = version }
    }

    /// Number of chunks with receipts that are unknown to a gateway that has this gateway's gossip up to `version`.
    /// Refusals without a digest do not count: their readings may be gone before a digest can be computed, and must not
    /// hold up uploads.
    func unacknowledgedChunks(at version: UInt64, chunk: Int) -> Int {
        let unknown =
            entries.filter { $0.version.map { $0 > version } ?? true }.map(\.receipt.range) + pendingRanges(.accepted)
        let size = UInt64(chunk)
        var chunks: [UInt64] = []
        for range in unknown {
            for number in range.lowerBound.rawValue / size...(range.upperBound.rawValue - 1) / size
            where !chunks.contains(number) { chunks.append(number) }
        }
        return chunks.count
    }
}

extension UploadReceipt {
    fileprivate func touches(_ other: UploadReceipt) -> Bool {
        guard isRefused == other.isRefused else { return false }
        return range.upperBound == other.range.lowerBound || other.range.upperBound == range.lowerBound
    }
}
