import Model
import Uploads

/// Receivers that answer 200 for a failure. Their uploads require a confirmation, which `HTTPResponse` looks for.
/// Without it the core treats the sink as unavailable.
extension World {
    /// The outcome of an answer with status 200 and without the confirmation.
    var unconfirmed: SendOutcome {
        if has(.unconfirmedReceipt) { return .accepted }
        return .unavailable(reason: "200, without the echo that `confirm` asks for", retryAfter: nil)
    }

    /// Stores the readings before a random point in the chunk, at which the receiver fails.
    func storePart(of shipment: Shipment) {
        let count = Int(streams.sinks.draw(0, Int64(shipment.readings.count) - 1))
        let isPoisoned = shipment.readings.prefix(count).contains { isPoison($0.reading) }
        guard count > 0, !isPoisoned else { return }
        store(
            Shipment(
                gateway: shipment.gateway, run: shipment.run, sink: shipment.sink, request: shipment.request,
                readings: Array(shipment.readings.prefix(count)), health: shipment.health))
    }
}
