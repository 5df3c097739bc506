package import GatewayCore
package import Model
import Uploads

// The two equations of the accounting: the member `ledger` of ``StatusDocument``.
extension StatusDocument {
    func writeLedger(to json: inout JSONWriter, withStreams: Bool) {
        json.object { json in
            core.ledger.total.write(to: &json, waiting: core.ledger.totalWaiting)
            json.member("balanced", core.isBalanced)
            json.key("sinks")
            json.object { json in
                for sink in core.sinks {
                    json.key(sink.name)
                    json.object { sink.machine.counts.write(to: &$0) }
                }
            }
            guard withStreams else { return }
            json.key("streams")
            writeStreams(to: &json)
        }
    }

    /// Both equations of every stream: the first once, the second for each sink.
    private func writeStreams(to json: inout JSONWriter) {
        let sinks = core.sinks.indices.map { index in
            Dictionary(uniqueKeysWithValues: (core.streams(at: index) ?? []).map { ($0.device, $0.counts) })
        }
        let devices = sinks.reduce(into: Set(core.ledger.devices)) { $0.formUnion($1.keys) }
        json.array { json in
            for device in devices.sorted() {
                json.object { json in
                    json.member("device", device.rawValue)
                    core.ledger[device].write(to: &json, waiting: core.ledger.waiting(device))
                    json.key("sinks")
                    json.object { json in
                        for (sink, streams) in zip(core.sinks, sinks) {
                            json.key(sink.name)
                            json.object { (streams[device] ?? UploadCounts()).write(to: &$0) }
                        }
                    }
                }
            }
        }
    }
}

extension StreamCounts {
    /// The members of the first equation.
    package func write(to json: inout JSONWriter, waiting: UInt64) {
        json.member("received", received)
        json.member("waiting", waiting)
        json.member("stored", stored)
        json.member("duplicate", duplicate)
        json.counts("rejected", rejected)
        json.counts("dropped", dropped)
    }
}

extension UploadCounts {
    /// The members of the second equation.
    func write(to json: inout JSONWriter) {
        json.member("stored", stored)
        json.member("uploaded", uploaded)
        json.member("pending", pending)
        json.member("refused", refused)
        json.key("evicted")
        json.object { json in
            for entry in evicted { json.member(entry.reason, entry.count) }
        }
        json.member("damaged", damaged)
    }
}
