import Catalogue
import GatewaySetup
import HTTPAPI
import GatewayCore
import Logging
import Model
import Rules
import Settings
import SharedState
import TOMLConfiguration

extension CatalogueTask {
    /// Makes or undoes a correction. An exchange is also one of the sums and differences that have the meter as an
    /// input now, so a later edit of their inputs changes nothing.
    func save(_ correction: Correction, by author: String?) async throws(APIError) {
        try await store(correction, by: author)
        guard correction.action == .exchange else { return }
        let reason = "its input \(correction.series) has changed its dial"
        if correction.isUndone {
            for var other in context.catalogue.corrections
            where other.reason == reason && other.times == correction.times && !other.isUndone {
                other.isUndone = true
                other.changedAt = correction.changedAt
                try await store(other, by: author)
            }
            return
        }
        let shift = await shift(by: correction)
        for rule in context.configuration.monitoring.derived
        where [.sum, .difference].contains(rule.function) && rule.inputs.contains(correction.series.description) {
            var other = Correction(
                .exchange, of: Series(device: .derived, metric: rule.name), in: correction.times,
                at: correction.changedAt)
            other.reason = reason
            other.author = correction.author
            other.edit = shift
            if rule.function == .difference, rule.inputs.first != correction.series.description {
                other.edit?.addend.negate()
            }
            try await store(other, by: author)
        }
    }

    /// Returns how far an edit moves the meter's newest value, and with it a sum; `nil` for another correction.
    private func shift(by correction: Correction) async -> DialEdit? {
        guard let edit = correction.edit else { return nil }
        let name = correction.series
        let newest = await context.core.read { core in
            (core.latest.allEntries + core.copiedLatest.allEntries).map(\.stored.reading)
                .filter { $0.series.device == name.device && $0.series.metric == name.metric }
                .max { $0.timestamp.wall < $1.timestamp.wall }
        }
        let dial = newest?.value.asNumber ?? 0
        return DialEdit(factor: 1, addend: edit(dial) - dial, unit: edit.unit ?? newest?.series.unit)
    }

    /// Writes an entry of the bucket of retirements and corrections; `nil` deletes it. While the bucket is full, the
    /// corrections that were undone first give way.
    func setEntry(_ key: String, to text: String?) async throws(APIError) {
        let bucket = context.buckets.retirements
        var undone = context.catalogue.corrections.filter(\.isUndone)[...]
        while true {
            do {
                try await bucket.set(key, to: text)
                return await readRetirements()
            } catch {
                guard error.code == .bodyTooLarge, text?.utf8.count ?? 0 <= StateLimits.valueBytes else { throw error }
                guard let oldest = undone.popFirst() else {
                    throw APIError(
                        .conflict, "there is no space for more corrections and retirements",
                        hint: "undo some that are no longer needed")
                }
                try await bucket.set(oldest.bucketKey, to: nil)
            }
        }
    }

    private func store(_ correction: Correction, by author: String?) async throws(APIError) {
        let valid = context.catalogue.corrections.filter { !$0.isUndone && $0.id != correction.id }
        let size: Int = (valid + [correction]).reduce(0) {
            $0 + $1.bucketKey.utf8.count + $1.json.utf8.count + StateLimits.entryOverhead
        }
        // The rest of the bucket is for retirements.
        guard correction.isUndone || size <= StateLimits.bucketBytes * 3 / 4 else {
            throw APIError(
                .conflict, "there is no space for more corrections", hint: "undo some that are no longer needed")
        }
        try await setEntry(correction.bucketKey, to: correction.json)
        let change: String = (correction.isUndone ? "undone" : "made") + (author.map { " by \($0)" } ?? "")
        context.logger.notice(
            "correction \(correction.id) of \(correction.series) was \(change): \(correction.text(in: ZoneFiles.local))"
        )
    }
}
