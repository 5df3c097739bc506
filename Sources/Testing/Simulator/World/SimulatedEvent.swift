import Model
import RingLog
import Uploads

/// An event of the simulation.
enum SimulatedEvent {
    /// For the process with the number `life` only; dropped if that has ended.
    case process(gateway: Int, life: Int, ProcessEvent)
    case start(Int)
    case feed(gateway: Int, source: Int)
    /// The sensors of the shared broker publish, or one of them does.
    case siteBurst
    case siteMessage(Int)
    /// A chunk arrives at a sink, even if the process that sent it has ended.
    indirect case arrival(Shipment)
    case datagram([UInt8], from: Int, to: Int)
    case frame(Frame)
    case fault(FaultKind)
    /// A moment passes for the plant, its devices and keepalived.
    case plant
    /// A condition that a fault caused ends.
    case faultEnd(FaultEnd)
    /// A gateway that is about to leave its cluster tries the next step.
    case leaving(gateway: Int, life: Int)
}

enum FaultEnd {
    case disk(Int)
    case wake(Int)
    case clock(Int)
    case reach(gateway: Int, sink: Int)
    case health(sink: Int)
    case network(split: Int)
}

/// A frame on its way to a peer.
struct Frame {
    let bytes: [UInt8]
    let from: Int
    let to: Int
    let stream: Int
    let senderRun: Int
    let receiverRun: Int
}

/// A chunk on its way to a sink.
struct Shipment {
    let gateway: Int
    let run: Int
    let sink: Int
    let request: SendRequest
    var readings: [StoredReading]
    let health: SharedSink.Health
    /// The readings with the times that are sent; only for a sink with ``ReceiverRules``.
    var items: [NativeBatch.Item] = []
}
