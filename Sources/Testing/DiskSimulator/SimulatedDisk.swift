package import Environment
import Synchronization

/// A disk in memory whose power can be cut at any moment. Writes stay pending, sector by sector, until a sync.
/// Faults are laid over the contents, which stay pristine, so that faults can be lifted again.
///
/// Copies of the contents share pages, so that a power cut or an image copies only what has changed.
package final class SimulatedDisk: Disk {
    /// The unit that a real disk writes atomically, in bytes.
    package static let sectorBytes = 512

    struct State: Sendable {
        /// Contents after a power cut that loses all pending writes.
        var durable: PagedBytes
        /// Contents that a reader sees: the durable ones with all writes since.
        var seen: PagedBytes
        /// Written and not yet synced, in order.
        var pending: [(position: Int, bytes: ArraySlice<UInt8>)] = []
        /// Pages whose contents on the medium differ from what readers see, after a failed sync.
        var stale: Set<Int> = []
        /// Flipped bits that readers see: exclusive-or masks by byte position.
        var flips: [Int: UInt8] = [:]
        var unreadable: [Range<Int>] = []
        var failingSyncs: Set<Int> = []
        var failingWrites: Set<Int> = []
        /// Misdirected writes: the distance from the right position in bytes, by the number of the write.
        var misdirectedWrites: [Int: Int] = [:]
        var ignoresSyncs = false
        var refusal: DiskError.Code?
        var counts = Counts()
        /// Records writes and syncs, if set.
        var recorder: DiskRecorder?
    }

    /// Numbers of operations, failed ones included, and of bytes.
    package struct Counts: Hashable, Sendable {
        package internal(set) var reads = 0
        package internal(set) var writes = 0
        package internal(set) var syncs = 0
        package internal(set) var bytesWritten = 0
        package internal(set) var bytesRead = 0
    }

    package let size: Int
    private let state: Mutex<State>

    /// A disk of `size` zeros.
    package convenience init(size: Int) {
        self.init(PagedBytes(zeros: size))
    }

    /// A disk that holds `contents`, all durable.
    package convenience init(contents: [UInt8]) {
        self.init(PagedBytes(contents))
    }

    /// A disk that holds `contents`, all durable, and shares their pages.
    package convenience init(_ contents: PagedBytes) {
        self.init(contents, faultsOf: nil)
    }

    /// Records every successful write, and every sync that makes data durable, from this call on.
    package func record(to recorder: DiskRecorder) { state.withLock { $0.recorder = recorder } }

    private init(_ contents: PagedBytes, faultsOf old: State?) {
        size = contents.count
        var state = State(durable: contents, seen: contents)
        state.flips = old?.flips ?? [:]
        state.unreadable = old?.unreadable ?? []
        state.ignoresSyncs = old?.ignoresSyncs ?? false
        self.state = Mutex(state)
    }

    package func read(at position: Int, count: Int) throws(DiskError) -> [UInt8] {
        let size = size
        let result: Result<[UInt8], DiskError> = state.withLock { state in
            state.counts.reads += 1
            state.counts.bytesRead += count
            guard position >= 0, count >= 0, position + count <= size else {
                return .failure(DiskError(.outOfRange, "read of \(count) bytes at \(position)"))
            }
            let range = position..<position + count
            if state.unreadable.contains(where: { $0.overlaps(range) }) {
                return .failure(DiskError(.failed, "read at \(position): Input/output error"))
            }
            var bytes = state.seen.bytes(in: range)
            for (place, mask) in state.flips where range.contains(place) { bytes[place - position] ^= mask }
            return .success(bytes)
        }
        return try result.get()
    }

    package func write(_ bytes: [UInt8], at position: Int) throws(DiskError) {
        let size = size
        let result: Result<Void, DiskError> = state.withLock { state in
            let ordinal = state.counts.writes
            state.counts.writes += 1
            if let code = state.refusal { return .failure(DiskError(code, "write at \(position): refused")) }
            guard position >= 0, position + bytes.count <= size else {
                return .failure(DiskError(.outOfRange, "write of \(bytes.count) bytes at \(position)"))
            }
            if state.failingWrites.contains(ordinal) {
                return .failure(DiskError(.failed, "write at \(position): Input/output error"))
            }
            state.counts.bytesWritten += bytes.count
            let off = state.misdirectedWrites.removeValue(forKey: ordinal) ?? 0
            let place = max(0, min(position + off, size - bytes.count))
            state.seen.replace(at: place, with: bytes[...])
            state.pending.append((place, bytes[...]))
            state.recorder?.note(.write(position: place, bytes: bytes))
            // A write replaces damaged bytes.
            if !state.flips.isEmpty {
                state.flips = state.flips.filter { !(place..<place + bytes.count).contains($0.key) }
            }
            return .success(())
        }
        try result.get()
    }

    package func sync() throws(DiskError) {
        let result: Result<Void, DiskError> = state.withLock { state in
            let ordinal = state.counts.syncs
            state.counts.syncs += 1
            if let code = state.refusal { return .failure(DiskError(code, "sync: refused")) }
            if state.failingSyncs.contains(ordinal) {
                state.forgetDirtyPages()
                return .failure(DiskError(.failed, "fdatasync: Input/output error"))
            }
            if !state.ignoresSyncs {
                state.settlePending()
                state.recorder?.note(.sync)
            }
            return .success(())
        }
        try result.get()
    }

    package func dropCache() { state.withLock { $0.dropCleanPages() } }
}

extension SimulatedDisk.State {
    /// Clean pages are read from the medium again. Dirty pages stay cached.
    fileprivate mutating func dropCleanPages() {
        let dirty = Set(pending.flatMap { pages(of: $0).map(Array.init) ?? [] })
        for page in stale where !dirty.contains(page) { seen.share(page: page, of: durable) }
        stale.formIntersection(dirty)
    }

    private func pages(of write: (position: Int, bytes: ArraySlice<UInt8>)) -> ClosedRange<Int>? {
        guard !write.bytes.isEmpty else { return nil }
        let last = write.position + write.bytes.count - 1
        return write.position / PagedBytes.pageBytes...last / PagedBytes.pageBytes
    }

    fileprivate mutating func settlePending() {
        for write in pending {
            guard let touched = pages(of: write) else { continue }
            if stale.isEmpty {
                for page in touched { durable.share(page: page, of: seen) }
            } else {
                durable.replace(at: write.position, with: write.bytes)
            }
        }
        pending = []
    }

    /// As Linux does after a failed sync: dirty pages count as clean, readers still see them, and later syncs do not
    /// write them. Every other sector had reached the medium.
    fileprivate mutating func forgetDirtyPages() {
        for write in pending {
            for page in pages(of: write).map(Array.init) ?? [] { stale.insert(page) }
        }
        for (index, sector) in pendingSectors.enumerated() where index.isMultiple(of: 2) {
            durable.replace(at: sector.position, with: sector.bytes)
        }
        pending = []
    }

    /// The pending writes, split at sector boundaries.
    var pendingSectors: [(position: Int, bytes: ArraySlice<UInt8>)] {
        var sectors: [(position: Int, bytes: ArraySlice<UInt8>)] = []
        for write in pending {
            var start = write.position
            var rest = write.bytes
            while !rest.isEmpty {
                let length = min(SimulatedDisk.sectorBytes - start % SimulatedDisk.sectorBytes, rest.count)
                sectors.append((start, rest.prefix(length)))
                rest = rest.dropFirst(length)
                start += length
            }
        }
        return sectors
    }
}

extension SimulatedDisk {
    package var counts: Counts { state.withLock { $0.counts } }

    /// Number of sectors written and not yet synced.
    package var pendingSectors: Int { state.withLock { $0.pendingSectors.count } }

    /// The state of a pending sector after a power cut.
    package enum SectorFate: Hashable, Sendable {
        case kept
        case lost
        /// This many bytes are new and the rest is old, as on a card without atomic sector writes.
        case torn(Int)
    }

    /// The disk after a power cut at this moment. `fate` gets the index of each pending sector, in the order of the
    /// writes. Sectors are independent: an earlier one can be lost while a later one is kept.
    package func afterPowerCut(fates fate: (Int) -> SectorFate) -> SimulatedDisk {
        state.withLock { state in
            var contents = state.durable
            for (index, sector) in state.pendingSectors.enumerated() {
                switch fate(index) {
                case .kept: contents.replace(at: sector.position, with: sector.bytes)
                case .lost: break
                case .torn(let bytes): contents.replace(at: sector.position, with: sector.bytes.prefix(bytes))
                }
            }
            return SimulatedDisk(contents, faultsOf: state)
        }
    }

    /// The disk after a power cut at this moment, without torn sectors.
    package func afterPowerCut(keeping: (Int) -> Bool) -> SimulatedDisk {
        afterPowerCut(fates: { keeping($0) ? .kept : .lost })
    }

    /// The disk as the next process finds it after a kill: the kernel still has everything that was written.
    package func afterKill() -> SimulatedDisk { SimulatedDisk(state.withLock { $0.seen }) }

    /// A new process of the same kernel opens the disk: planned failures are removed. Pending writes stay pending, and
    /// a power cut can still lose them.
    package func reopen() {
        state.withLock { state in
            state.failingSyncs = []
            state.failingWrites = []
            state.misdirectedWrites = [:]
        }
    }

    /// A copy of the durable contents, as in an image or a clone of the card.
    package func image() -> SimulatedDisk { SimulatedDisk(state.withLock { $0.durable }) }
}

extension SimulatedDisk {
    /// The sync with this number, counted from 0, fails. Pending writes are partly lost, and no later sync writes them.
    package func failSync(number: Int) { state.withLock { _ = $0.failingSyncs.insert(number) } }

    /// The write with this number, counted from 0, fails.
    package func failWrite(number: Int) { state.withLock { _ = $0.failingWrites.insert(number) } }

    /// The write with this number, counted from 0, lands `bytes` off its position, and reports success.
    package func misdirectWrite(number: Int, by bytes: Int) { state.withLock { $0.misdirectedWrites[number] = bytes } }

    /// All writes and syncs fail with `code`, until this is called with `nil`.
    package func refuse(_ code: DiskError.Code?) { state.withLock { $0.refusal = code } }

    /// Syncs report success without doing anything while `lies` is `true`.
    package func setIgnoresSyncs(_ lies: Bool) { state.withLock { $0.ignoresSyncs = lies } }

    /// Readers see the byte at `position` with the bits of `mask` inverted, until ``healBits()`` or a write to it.
    package func flip(at position: Int, mask: UInt8) { state.withLock { $0.flips[position, default: 0] ^= mask } }

    package func healBits() { state.withLock { $0.flips = [:] } }

    /// Reads that overlap the range fail, until ``makeAllReadable()``.
    package func makeUnreadable(_ range: Range<Int>) { state.withLock { $0.unreadable.append(range) } }

    package func makeAllReadable() { state.withLock { $0.unreadable = [] } }

    /// Writes durably, without counts, faults or recording, as another program would.
    package func overwrite(_ bytes: [UInt8], at position: Int) {
        state.withLock { state in
            state.durable.replace(at: position, with: bytes[...])
            state.seen.replace(at: position, with: bytes[...])
        }
    }

    /// The contents that readers see, without the faults.
    package var contents: [UInt8] { state.withLock { $0.seen.bytes(in: 0..<$0.seen.count) } }
}
