import ConnectorKit
import Duties
import Environment
import GatewayCore
import KeyValue
import Logging
import Model
import RingLog
import SavedFiles
import Synchronization
import TOMLConfiguration
import Uploads

/// The shell of `StrandedBatches`, for the uploads to the broker at the site's virtual IP. For any thread.
///
/// The store has the holders of the address, and for each upload the ranges of times to send again after a start. Each
/// range is two Unix times, and all are separated by spaces. A last range without an end lasts until that start.
final class StrandedUploads: Sendable {
    private struct Watch {
        var batches: StrandedBatches
        /// The last value of ``UploadMachine/uploadedRuns``.
        var uploadedRuns: UInt64 = 0
    }

    private static let keyPrefix: String = "stranded/"
    private static let holdersKey: String = "address-holders"

    /// The watches, by the names of their uploads.
    private let watches: Mutex<[String: Watch]> = Mutex([:])

    static func concerns(_ upload: UploadConfiguration, in configuration: GatewayConfiguration) -> Bool {
        guard let use = upload.target.brokerUse, !use.hasSession else { return false }
        return configuration.brokers.contains { $0.name == use.broker && $0.siteAddress != nil }
    }

    func accepted(_ batch: NativeBatch, by upload: String, now: Duration) {
        watches.withLock { watches in
            let times = batch.items.lazy.map(\.time)
            guard watches[upload] != nil, let oldest = times.min(), let newest = times.max() else { return }
            watches[upload]?.batches.accepted(oldest..<UnixTime(newest.rawValue + 1), now: now)
        }
    }

    /// Call it every second.
    func step(_ uploads: UploadService) async {
        let context = uploads.context
        for runner in uploads.sinks.all where Self.concerns(runner.upload, in: context.configuration) {
            let name = runner.upload.name
            if watches.withLock({ $0[name] == nil }) {
                let restored = await Self.restore(runner.upload, uploads)
                watches.withLock { $0[name] = Watch(batches: restored) }
            }
            guard let machine = await context.core.read({ $0.sinks.first { $0.name == name }?.machine }) else {
                continue
            }
            let batches = watches.withLock { watches in
                if var watch = watches[name] {
                    advance(&watch, of: runner, machine, uploads)
                    watches[name] = watch
                }
                return watches[name]?.batches
            }
            if let batches { Self.save(batches, of: name, isPaused: machine.isPaused, in: uploads.store) }
        }
    }

    private func advance(
        _ watch: inout Watch, of runner: SinkRunner, _ machine: UploadMachine, _ uploads: UploadService
    ) {
        let duties = uploads.site.duties.machine
        if exchange(&watch.uploadedRuns, with: machine.uploadedRuns) != machine.uploadedRuns {
            watch.batches.uploaded(at: uploads.context.clock.timestamp.wall)
        }
        watch.batches.observe(
            holders: duties.addressStates.filter(\.state.isHolder).map(\.gateway).sorted(),
            isCutOff: duties.presentPeers.isEmpty && !duties.knownPeers.isEmpty)
        guard let times = watch.batches.nextResend,
            ResendTask.begin(since: times.lowerBound, until: times.upperBound, to: runner, uploads: uploads)
        else { return }
        watch.batches.resendBegan(times)
        uploads.context.logger.notice(
            "upload \(runner.upload.name): its subscriber may lack batches of an earlier holder of the virtual IP, so readings since \(times.lowerBound.iso8601) are sent again"
        )
    }

    // MARK: Saved state

    private static func restore(_ upload: UploadConfiguration, _ uploads: UploadService) async -> StrandedBatches {
        func words(_ key: String) -> [Substring] {
            (uploads.store.text(for: key, in: .identity) ?? "").split(separator: " ")
        }
        let ends =
            words(keyPrefix + upload.name).compactMap { Int64($0) }.map(UnixTime.init) + [
                uploads.context.clock.timestamp.wall
            ]
        var owed = StrandedBatches.Times()
        for index in stride(from: 1, to: ends.count, by: 2) where ends[index - 1] < ends[index] {
            owed.insert(contentsOf: ends[index - 1]..<ends[index])
        }
        let lastReading = await uploads.context.core.read { core in
            (core.latest.allEntries + core.copiedLatest.allEntries).filter { $0.arrival == nil }
                .map { core.ring.clock.time(of: $0.stored.reading.timestamp).time }.max()
        }
        return StrandedBatches(
            owed: owed, holders: words(holdersKey).map(String.init), lastReading: lastReading,
            lag: upload.linger + (upload.windows?.length ?? .zero))
    }

    /// While an upload works, the newest reading shows a later process how far it has come. That spares the card.
    private static func save(_ batches: StrandedBatches, of upload: String, isPaused: Bool, in store: SavedStore) {
        let times = isPaused ? batches.owed.union(batches.atRisk) : batches.owed
        let ends = times.ranges.flatMap { [$0.lowerBound, $0.upperBound] }.map { "\($0.rawValue)" }
        for (key, words) in [(keyPrefix + upload, ends), (holdersKey, batches.holders)] {
            let text = words.joined(separator: " ")
            guard text != store.text(for: key, in: .identity) ?? "" else { continue }
            store.apply([
                text.isEmpty ? .delete(.identity, key: key) : .put(.identity, key: key, value: Array(text.utf8))
            ])
        }
    }
}
