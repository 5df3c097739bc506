import Environment
import GatewayCore
import GatewayRuntime
import GatewayTasks
import History
import Model
import Posix
import RingLog
import Threads

/// The answer of a query for windows. Each page is one ``WindowTable``, with the readings of this disk and then those of peers.
actor WindowPages {
    private enum Stage {
        case between
        case own(WindowScan)
        case peers(WindowTable)
    }

    /// A damaged block may have a note for each of its readings.
    private static let noteLimit = 32

    private let parts: GatewayParts
    private let format: WindowFormat
    private let peers: QueryReadings
    /// The times that no page has had.
    private var rest: Range<Milliseconds>
    /// Where the next page will probably be full. Work behind its real end is wasted.
    private var expectedEnd: Milliseconds?
    private var stage = Stage.between
    private var remote: ArraySlice<QueryReading> = []
    private var notes: [String] = []
    private var noteCount = 0
    /// Readings of peers that belong to an earlier page.
    private var late = 0
    private var isDone = false

    nonisolated var unownedExecutor: UnownedSerialExecutor { parts.threads.queries.asUnownedSerialExecutor() }

    /// - Parameter peers: It must leave out the readings of this disk.
    init(_ format: WindowFormat, times: Range<Milliseconds>, peers: QueryReadings, parts: GatewayParts) {
        self.format = format
        rest = times
        self.peers = peers
        self.parts = parts
    }

    func next() async throws -> [UInt8]? {
        if isDone { return nil }
        let pause = parts.clock.now.advanced(by: QueryReadings.silence)
        while parts.clock.now < pause {
            try Task.checkCancellation()
            if let lines = try await advance() { return chunk(lines, notes: exchange(&notes, with: [])) }
            // Other queries have the same thread.
            await Task.yield()
        }
        return chunk([], notes: exchange(&notes, with: []))
    }

    /// Returns the lines of a page when it is complete.
    private func advance() async throws -> [UInt8]? {
        switch exchange(&stage, with: .between) {
        case .between:
            let times = rest.lowerBound..<min(expectedEnd ?? rest.upperBound, rest.upperBound)
            let owners = await parts.clockAndOwners.owners
            let plan = await peers.ownPlan(from: times.lowerBound, to: times.upperBound)
            let table = WindowTable(format.wish, times: times)
            stage = .own(WindowScan(table, plan: plan, index: parts.history) { owners[$0].node })
        case .own(var scan):
            var damage: [DamagedRange] = []
            let progress = scan.step(on: parts.disk) { faults in
                damage = faults.damage
                add(faults.notes)
            }
            if !damage.isEmpty { await parts.gateway.handle(.damageFound(damage)) }
            if case .needsPlan(let ranges) = progress {
                let times = scan.table.times
                scan.resume(
                    with: await parts.gateway.read { core in
                        core.ring.queryPlan(
                            from: times.lowerBound, to: times.upperBound, newestFirst: false, limit: .max
                        ) {
                            .only(ranges[$0]?.ranges ?? [])
                        }
                    })
            }
            if case .done = progress { stage = .peers(scan.table) } else { stage = .own(scan) }
        case .peers(var table):
            let owners = await parts.clockAndOwners.owners
            guard try await addRemote(to: &table, owners) else {
                stage = .peers(table)
                return nil
            }
            finish(table.times)
            return format.lines(of: table, owners: owners)
        }
        return nil
    }

    /// Adds one page of the peers' readings at most. Returns `true` when the table has all of them.
    private func addRemote(to table: inout WindowTable, _ owners: LogOwners) async throws -> Bool {
        if remote.isEmpty {
            guard let page = try await peers.next() else { return true }
            remote = page.readings[...]
            notes += page.notes
        }
        while let entry = remote.first {
            if entry.reading.time < table.times.lowerBound {
                late += 1
            } else if !table.addInOrder(entry.reading.stored, at: entry.reading.time, of: owners[entry].node) {
                return true
            }
            remote.removeFirst()
        }
        return false
    }

    private func finish(_ times: Range<Milliseconds>) {
        let wasFull = times.upperBound != expectedEnd
        rest = times.upperBound..<rest.upperBound
        isDone = rest.isEmpty
        if isDone, late > 0 {
            notes.append("\(late) readings arrived after a later window had begun and are not counted")
        }
        // The first page may begin at the dawn of time.
        let (length, isHuge) = times.upperBound.rawValue.subtractingReportingOverflow(times.lowerBound.rawValue)
        expectedEnd =
            wasFull && !isDone && !isHuge && length < 1 << 40
            ? format.wish.windows.window(of: Milliseconds(times.upperBound.rawValue + 2 * length)).upperBound : nil
    }

    private func add(_ faults: [String]) {
        notes += faults.prefix(max(Self.noteLimit - noteCount, 0))
        if noteCount <= Self.noteLimit, noteCount + faults.count > Self.noteLimit {
            notes.append("more readings are missing")
        }
        noteCount += faults.count
    }
}
