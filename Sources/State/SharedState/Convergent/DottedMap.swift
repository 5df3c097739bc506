// Pure.
import Model

/// An observed-remove map without tombstones (Bieniusa et al., "An optimized conflict-free replicated set"). A write
/// that the version vector covers and that has no cell was replaced or deleted. So a deleted key leaves nothing to
/// collect, and cannot return, however long a replica was away.
///
/// | record | content |
/// |---|---|
/// | `k/KEY` | the key's cells |
/// | `w/WRITER` | the writer's latest dot |
/// | `heads` | ``heads`` |
struct DottedMap: Sendable {
    let isCausal: Bool
    private(set) var version: VersionVector = [:]
    /// In a causal map, the writes on which no other depends. A replica that has these has all the others.
    private(set) var heads: [Dot] = []
    /// The cells of each key, the newest last.
    private(set) var cells: [BucketKey: [Cell]] = [:]
    /// As counted by ``StateLimits/bucketBytes``.
    private(set) var bytes = 0

    init(isCausal: Bool) { self.isCausal = isCausal }

    mutating func load(_ records: [BucketKey: [UInt8]]) throws(FormatError) {
        for (name, record) in records.sortedByKey {
            if let key = name.removingPrefix("k/") {
                cells[key] = try [Cell](encoded: record)
                bytes += Self.size(key, cells[key] ?? [])
            } else if name.hasPrefix("w/") {
                let dot = try Dot(encoded: record)
                version[dot.writer] = dot.sequence
            } else if name == "heads" {
                heads = try [Dot](encoded: record)
            }
        }
    }

    var versionDigest: UInt64 { version.reduce(0) { $0 &+ digest($1.key, $1.value) } }

    static func size(_ key: BucketKey, _ cells: [Cell]) -> Int {
        cells.reduce(0) { sum, cell in
            switch cell.content {
            case .text(let text), .element(let text): sum + StateLimits.size(key, text)
            case .total: sum + StateLimits.size(key, "")
            }
        }
    }

    /// The newest cell decides if the key is a text, a set or a counter.
    func entry(_ key: BucketKey) -> StateEntry? {
        guard let own = cells[key], let newest = own.last else { return nil }
        var texts = Set<String>()
        var elements = Set<String>()
        var sum = Int64(0)
        for cell in own {
            switch cell.content {
            case .text(let text): texts.insert(text)
            case .element(let element): elements.insert(element)
            case .total(let total): sum &+= total
            }
        }
        let value: StateValue =
            switch newest.content {
            case .text(let text): .text(text)
            case .element: .set(elements.sorted())
            case .total: .counter(sum)
            }
        let revision = own.reduce(UInt64(0)) { $0 &+ digest($1.dot.writer, $1.dot.sequence) }
        return StateEntry(
            key: key, value: value, revision: String(revision, radix: 36),
            conflicts: isCausal ? texts.filter { .text($0) != value }.sorted() : [])
    }

    /// Returns `false` if the update needs writes that are missing.
    mutating func apply(_ update: Update, in context: inout ReplicaContext) -> Bool {
        if version.covers(update.dot) { return true }
        guard (update.dependencies + update.replaces).allSatisfy(version.covers) else { return false }
        let replaced = Set(update.replaces)
        let rest = (cells[update.key] ?? []).filter { !replaced.contains($0.dot) }
        set(update.key, to: rest + (update.cell.map { [$0] } ?? []), in: &context)
        advance(to: update.dot, in: &context)
        setHeads(heads.filter { !update.dependencies.contains($0) } + [update.dot], in: &context)
        return true
    }

    /// The state for a replica with that version.
    func state(for other: VersionVector) -> MapState {
        MapState(
            version: version, heads: heads, kept: cells.values.joined().map(\.dot).filter(other.covers).sorted(),
            cells: cells.mapValues { $0.filter { !other.covers($0.dot) } }.filter { !$0.value.isEmpty })
    }

    mutating func merge(_ state: MapState, in context: inout ReplicaContext) {
        // A state for an earlier run of this replica may lack contents that this run has never had.
        guard state.kept.allSatisfy(version.covers) else { return }
        let theirs = Set(state.kept + state.cells.values.joined().map(\.dot))
        for key in Set(cells.keys).union(state.cells.keys).sorted() {
            let kept = (cells[key] ?? []).filter { theirs.contains($0.dot) || !state.version.covers($0.dot) }
            set(key, to: kept + (state.cells[key] ?? []).filter { !version.covers($0.dot) }, in: &context)
        }
        let keptHeads = heads.filter { state.heads.contains($0) || !state.version.covers($0) }
        setHeads(keptHeads + state.heads.filter { !version.covers($0) }, in: &context)
        for (writer, sequence) in state.version.sortedByKey {
            advance(to: Dot(writer: writer, sequence: sequence), in: &context)
        }
    }

    private mutating func set(_ key: BucketKey, to unsorted: [Cell], in context: inout ReplicaContext) {
        let old = cells[key] ?? []
        let new = unsorted.sorted { ($0.time, $0.dot) < ($1.time, $1.dot) }
        guard old != new else { return }
        bytes += Self.size(key, new) - Self.size(key, old)
        cells[key] = new.isEmpty ? nil : new
        context.write(new.isEmpty ? nil : new.encoded, for: "k/\(key)")
        context.changed(key, to: entry(key))
    }

    private mutating func advance(to dot: Dot, in context: inout ReplicaContext) {
        guard !version.covers(dot) else { return }
        version[dot.writer] = dot.sequence
        context.write(dot.encoded, for: "w/\(dot.writer)")
    }

    private mutating func setHeads(_ new: [Dot], in context: inout ReplicaContext) {
        guard isCausal, new.sorted() != heads else { return }
        heads = new.sorted()
        context.write(heads.encoded, for: "heads")
    }
}
