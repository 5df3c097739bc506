import DiskSimulator
import Environment

// The images of a power cut at one moment. `telling` are the pending sectors that differ from the durable contents.
//
// | image                                                        | number                                     |
// |--------------------------------------------------------------|--------------------------------------------|
// | no pending write arrived, and all of them                    | 2                                          |
// | the last write torn: its first n sectors, or all but those,  | one for each telling sector of 512 bytes   |
// | and earlier writes whole                                     | (this includes each 4 KiB)                 |
// | every subset of the telling sectors                          | all, if there are six sectors or fewer     |
// | random subsets of sectors of 512 bytes                       | `variety`, if there are more               |
// | random subsets of pages of 4 KiB                             | half of that, if there are several pages   |
//
// Images are made at every write, so that every prefix of the writes is among them.

/// Generates the images of a power cut at one moment.
struct CrashImages {
    /// Random subsets for each moment.
    let variety: Int
    private static let exhaustive = 6

    func forEach(
        _ replay: DiskReplay, using random: inout SeededRandom, _ body: (DiskReplay.Image) -> Void
    ) {
        body(replay.image { _ in false })
        let pending = replay.pending
        guard !pending.isEmpty else { return }
        body(replay.image { _ in true })
        let telling = replay.changingSectors
        let last = telling.filter { pending[$0].write == replay.pendingWrites - 1 }
        for sector in last {
            body(replay.image { $0 < sector })
            body(replay.image { pending[$0].write != replay.pendingWrites - 1 || $0 >= sector })
        }
        guard telling.count > Self.exhaustive else {
            for subset in 0..<1 << telling.count {
                var kept = Set<Int>()
                for (place, sector) in telling.enumerated() where subset >> place & 1 == 1 { kept.insert(sector) }
                body(replay.image { kept.contains($0) })
            }
            return
        }
        for _ in 0..<variety {
            let bias = random.next() % 7 + 1
            let draws = pending.map { _ in random.next() % 8 < bias }
            body(replay.image { draws[$0] })
        }
        let page = PagedBytes.pageBytes / SimulatedDisk.sectorBytes
        let pages = Set(telling.map { pending[$0].place / page }).count
        guard pages > 1 else { return }
        for _ in 0..<variety / 2 {
            let seed = random.next()
            // A page arrives or not, however often it was written.
            body(replay.image { isHeads(seed ^ UInt64(pending[$0].place / page)) })
        }
    }
}

private func isHeads(_ seed: UInt64) -> Bool {
    var random = SeededRandom(seed: seed)
    return random.next() & 1 == 1
}
