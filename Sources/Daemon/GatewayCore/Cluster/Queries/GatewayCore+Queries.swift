import Environment
import LogFormat
package import Model
import RingLog

/// Messages of peers for queries that run on this gateway.
package enum QueryNews: Sendable {
    /// From a present member.
    case answer(QuestionID, [UInt8], from: NodeID)
    /// Messages to that member may have been lost.
    case lost(NodeID)
}

// Answers peers' questions for readings of this ring, one page at a time.
extension GatewayCore {
    mutating func receiveQuery(_ payload: [UInt8], from peer: NodeID) {
        if let id = QueryFrame.id(of: payload), !QueryFrame.isQuestion(payload) {
            return directives.append(.query(.answer(id, payload, from: peer)))
        }
        guard case .question(let id, let question)? = try? QueryFrame(decoding: payload) else {
            cluster?.questions.counts.malformed += 1
            return
        }
        guard cluster?.questions.enqueue(AskedQuestion(id: id, peer: peer, question: question)) ?? false else {
            return send(.queries, QueryFrame.busy(id).encoded, to: peer)
        }
        readNextPage()
    }

    private mutating func readNextPage() {
        while let asked = cluster?.questions.next() {
            let question = asked.question
            var scopes: [LogID: [Range<Offset>]] = [:]
            let held = question.parts.map { part in
                guard name(of: part.name.log) == part.name else { return OffsetRanges() }
                let here = OffsetRanges(ring.ranges(of: part.name.log))
                let held = part.ranges.intersection(here).bounded(to: QueryLimits.ranges)
                scopes[part.name.log] = held.ranges
                return held
            }
            let plan = ring.queryPlan(
                from: question.wish.from, to: question.wish.to, newestFirst: question.wish.newestFirst,
                limit: question.limit, after: question.after, blocks: QueryLimits.blocks
            ) { log in scopes[log].map { .only($0) } ?? .nothing }
            if plan.blocks <= QueryLimits.blocksInAll {
                let read = PageRead(asked: asked, held: held, plan: plan, anchors: ring.clock.anchors)
                return directives.append(.read(ReaderWork(read)))
            }
            answer(asked, with: .failed)
        }
    }

    mutating func pageCompleted(_ asked: AskedQuestion, _ outcome: PageOutcome) {
        answer(asked, with: outcome)
        readNextPage()
    }

    private mutating func answer(_ asked: AskedQuestion, with outcome: PageOutcome) {
        guard cluster?.questions.finish(asked.id) ?? false else { return }
        switch outcome {
        case .page(let held, let end, let bytes):
            cluster?.questions.counts.pages += 1
            cluster?.questions.counts.bytes += UInt64(bytes.count)
            send(.queries, QueryFrame.answer(asked.id, held: held, end: end, bytes: bytes).encoded, to: asked.peer)
        case .failed:
            cluster?.questions.counts.refused += 1
            send(.queries, QueryFrame.refused(asked.id).encoded, to: asked.peer)
        }
    }
}
