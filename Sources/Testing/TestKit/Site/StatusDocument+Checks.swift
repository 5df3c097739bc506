package import APIDocuments

// Sums and checks that tests and benchmarks need. They do not rely on the gateway's own verdict.

extension StatusDocument {
    /// Readings that this gateway still has to upload, those of peers included.
    package var pendingUploads: Int { uploads.reduce(0) { $0 + $1.pending } }
    package var alivePeers: [PeerDocument] { peers.filter { $0.state == .alive } }
}

extension UploadCountsDocument {
    package var balances: Bool { stored == uploaded + pending + refused + evicted.total + damaged }
}

extension LedgerDocument {
    /// Pending readings of all sinks.
    package var pending: Int { sinks.values.reduce(0) { $0 + $1.pending } }

    package subscript(device: String) -> Stream? { streams.first { $0.device == device } }

    /// `true` if both equations hold for the gateway and every stream, and the streams add up to the sinks.
    package var balances: Bool {
        let settled = counts.stored + counts.duplicate + counts.rejected.total + counts.dropped.total
        return counts.received == counts.waiting + settled
            && sinks.allSatisfy { name, sink in
                let own = streams.compactMap { $0.sinks[name] }
                return sink.balances && own.count == streams.count && own.allSatisfy(\.balances)
                    && sink.stored == own.map(\.stored).reduce(0, +)
                    && sink.uploaded == own.map(\.uploaded).reduce(0, +)
                    && sink.pending == own.map(\.pending).reduce(0, +)
            }
    }
}
