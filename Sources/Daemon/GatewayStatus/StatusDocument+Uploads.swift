import Environment
import GatewayCore
package import Model
import Uploads

// The member `uploads` of ``StatusDocument``, and the answer of `covey uploads --json`: an object for each sink.
extension StatusDocument {
    package func writeUploads(to json: inout JSONWriter) {
        json.array { json in
            for index in core.sinks.indices { write(core.sinks[index], core.assignments(index, now: now), to: &json) }
        }
    }

    private func write(_ sink: SinkState, _ assignments: UploadAssignments, to json: inout JSONWriter) {
        let snapshot = sink.machine.snapshot(now: now)
        json.object { json in
            json.member("name", sink.name)
            json.member("state", snapshot.breaker.word)
            json.member("required", sink.isRequired)
            snapshot.counts.write(to: &json)
            json.member("fresh", snapshot.fresh.pending)
            json.member("back_fill", snapshot.backFill.pending)
            json.member("fresh_lag_s", number: snapshot.freshLag?.inSeconds)
            json.member("in_flight", snapshot.fresh.chunks + snapshot.backFill.chunks)
            json.member("request_limit", sink.machine.requestLimit)
            json.member("failures", snapshot.failures)
            json.member("last_error", snapshot.lastError)
            json.member("retry_in_s", number: snapshot.retryIn?.inSeconds)
            json.member("reason", assignments.reason)
            json.key("relayed")
            Self.write(assignments.relayed, to: &json)
            json.key("relayed_by")
            Self.write(assignments.relayedBy, to: &json)
            let document = uploads[sink.name]
            json.member("bytes", document?.bytes)
            json.member("bytes_per_month", document?.bytesPerMonth)
            json.member("bytes_this_month", document?.monthlyUse?.bytes)
            json.member("resent", sink.refusals.resent)
            json.key("resend")
            if let resend = document?.resend { resend.write(to: &json) } else { json.null() }
            json.key("refusals")
            json.array { json in
                for group in sink.refusals.groups.reversed() { json.object { Self.write(group, to: &$0) } }
            }
            json.key("refused_readings")
            json.array { json in
                for reading in snapshot.refused {
                    json.object { json in
                        json.member("log", reading.log.description)
                        json.member("offset", reading.offset.rawValue)
                        json.member("reason", reading.reason)
                    }
                }
            }
        }
    }

    private static func write(_ group: RefusalJournal.Group, to json: inout JSONWriter) {
        json.member("device", group.series?.device.rawValue)
        json.member("metric", group.series?.metric)
        json.member("count", group.count)
        json.member("first_t", group.times.lowerBound.rawValue)
        json.member("last_t", group.times.upperBound.rawValue)
        json.member("reason", group.reason)
    }

    private static func write(_ entries: [UploadAssignments.Entry], to json: inout JSONWriter) {
        json.array { json in
            for entry in entries {
                json.object { json in
                    json.member("node", entry.gateway.node.description)
                    json.member("gateway", entry.gateway.name)
                    json.member("log", entry.log.description)
                    json.member("pending", Int64(clamping: entry.pending))
                }
            }
        }
    }
}

extension BreakerState {
    var word: String {
        switch self {
        case .closed: "ok"
        case .open: "down"
        case .halfOpen: "probing"
        }
    }
}
