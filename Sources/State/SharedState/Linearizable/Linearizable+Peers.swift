// Pure.

// Heartbeats, and what follows from them about the voters.
extension Linearizable {
    var isVoting: Bool { identity.isConfirmed && epoch.hasVoter(identity.id) }

    func sendHello(to peer: String, wantsReply: Bool, in context: inout ReplicaContext) {
        let hello = Hello(
            epoch: epoch, voter: identity.id, starts: identity.history(writeCount: acceptor.writeCount),
            verdict: peers[peer]?.verdict, isVoting: isVoting, digest: learner.revisionDigest, wantsReply: wantsReply)
        context.send(.hello(hello), in: epoch, to: [peer])
    }

    mutating func receive(_ hello: Hello, from peer: String, in context: inout ReplicaContext) {
        let before = peers[peer]
        let differs = hello.epoch.id == epoch.id && hello.digest != learner.revisionDigest
        let differences = differs ? (before?.differences ?? 0) + 1 : 0
        peers[peer] = Peer(
            hello: hello, receivedAt: context.now, verdict: peerStarts.check(hello, in: epoch, &context),
            differences: differences)
        // A peer that has just started, or entered an epoch, would otherwise read each key itself.
        let isNew = before?.hello.starts.last?.run != hello.starts.last?.run || before?.hello.epoch.id != hello.epoch.id
        // While keys are written, digests differ although nothing is lost.
        if differs, isNew || before?.hello.digest == hello.digest || differences.isMultiple(of: 4) {
            context.send(.chosen(learner.registers), in: epoch, to: [peer])
        }
        let wasVoting = isVoting
        let isBehind = hello.epoch.supersedes(epoch, at: identity.id, sender: hello.voter)
        if isBehind, fetches.allows(peer, now: context.now) { context.send(.fetch, in: epoch, to: [peer]) }
        if let verdict = hello.verdict, verdict.isStale || !isBehind {
            identity.receive(verdict, from: peer, in: &context)
        }
        identity.confirm(in: epoch, &context)
        if isVoting != wasVoting {
            for other in Set(context.peers + [peer]).sorted() { sendHello(to: other, wantsReply: false, in: &context) }
        } else if hello.wantsReply || before?.verdict != peers[peer]?.verdict {
            sendHello(to: peer, wantsReply: false, in: &context)
        }
    }

    /// Judges by the heartbeats of the last seconds.
    public func status(in context: ReplicaContext) -> ModelStatus {
        var status = ModelStatus()
        status.voters = epoch.exists ? epoch.names : initialVoters
        status.missingVoters = status.voters.filter { name in
            if name == context.name { return epoch.exists && !isVoting }
            guard let hello = peers[name]?.hello else { return true }
            // Without a verdict on this run, the peer does not get this replica's messages.
            return epoch.exists && !(hello.isVoting && epoch.hasVoter(hello.voter) && hello.verdict?.run == context.run)
        }
        if !epoch.exists {
            status.unavailable = "the bucket is not created yet: " + awaitedFounders(missing: status.missingVoters)
        } else if status.voters.count - status.missingVoters.count < epoch.majority {
            let isWaiting = status.missingVoters.contains(context.name)
            status.unavailable =
                noMajority(missing: status.missingVoters)
                + (isWaiting ? "; \(context.name) votes again once other voters have checked its store" : "")
        }
        for (name, peer) in peers.sortedByKey where peer.hello.epoch.exists && peer.hello.epoch.origin != epoch.origin {
            // If one of the two buckets has lost its voters, the other replaces it.
            let other = peer.hello.epoch
            guard !other.supersedes(epoch, at: identity.id, sender: peer.hello.voter),
                !epoch.supersedes(other, at: peer.hello.voter, sender: identity.id)
            else { continue }
            status.warnings.append(
                "\(name) has a separately created bucket of this name: remove the stores of one of the two")
        }
        return status
    }

    func noMajority(missing: [String]) -> String {
        "no majority: \(epoch.majority) of \(epoch.voters.count) voters are needed; missing: \(missing.joined(separator: ", "))"
    }

    private func awaitedFounders(missing: [String]) -> String {
        if !missing.isEmpty { return "all voters must meet once; missing: " + missing.joined(separator: ", ") }
        guard initialVoters.isEmpty else { return "its voters are about to agree" }
        return
            "it is configured on \(peers.count + 1) replicas, and needs three and a majority of the cluster; add it to others, or name its voters"
    }
}
