import APIDocuments
import TestKit
import Testing

extension Fleet {
    /// Returns when all messages that a broker acknowledged are at the sink, and every gateway has confirmed that.
    /// Checks that no reading is missing or has two keys, that ledgers balance, and that all gateways know each other.
    func waitUntilAllUploaded(within limit: Duration = hangLimit) async throws -> ReceiverSnapshot {
        do {
            try await waitForReadings(acknowledged, within: limit)
            for member in members {
                try await until("\(member.name) has nothing to send", within: limit) {
                    try await member.status().pendingUploads == 0
                }
            }
            // Some links may still be cut, so not all gateways can answer each other, as they do in a settled cluster.
            for member in members {
                try await until("\(member.name) sees all others alive") {
                    try await member.status().alivePeers.count == members.count - 1
                }
            }
        } catch {
            for member in members {
                print(member.name, (try? await member.uploads()) ?? [], (try? await member.peers()) ?? [])
            }
            throw WaitTimeout(
                description:
                    "\(error): \(receiver.snapshot().byDevice) of \(acknowledged), \(compare())\n\(lastLogLines)")
        }
        let (missing, doubled) = compare()
        #expect(missing == 0)
        #expect(doubled == 0)
        let snapshot = receiver.snapshot()
        #expect(snapshot.readings == acknowledged)
        #expect(snapshot.faults.isEmpty)
        for member in members {
            let ledger = try await member.status().ledger
            #expect(ledger.balances, "\(member.name): \(ledger)")
            #expect(ledger.isBalanced, "\(member.name)")
        }
        return snapshot
    }

    /// Returns when each log has one uploader. Needs load, as it looks at the last `window` readings of each log: they
    /// must come from one gateway, while no gateway uploads another's log, and all reach the sink. A gateway that has
    /// not yet detected that the sink is back lets others upload its log from time to time.
    func waitUntilEachLogHasOneUploader(window: Int = 100) async throws {
        var before = receiver.snapshot().readingsBySender
        var wasSettled = false
        try await until("each log has one uploader") {
            let now = self.receiver.snapshot().readingsBySender
            let news = now.map { log, bringers in
                bringers.map { $1 - (before[log]?[$0] ?? 0) }.filter { $0 > 0 }
            }.filter { !$0.isEmpty }
            guard news.count == self.members.count, news.allSatisfy({ $0.reduce(0, +) >= window }) else { return false }
            before = now
            var isSettled = true
            for member in self.members {
                for upload in try await member.uploads() {
                    isSettled = isSettled && upload.state == "ok" && upload.relayed.isEmpty && upload.relayedBy.isEmpty
                }
            }
            defer { wasSettled = isSettled }
            return wasSettled && isSettled && news.allSatisfy { $0.count == 1 }
        }
    }

    /// Returns when every gateway has `count` readings on its disk, including copies.
    func waitUntilAllHold(_ count: Int, within limit: Duration = hangLimit) async throws {
        for member in members {
            try await until("\(member.name) holds \(count) readings", within: limit) {
                try await member.status().ring.readings >= count
            }
        }
    }
}
