import GatewayCore
import MQTTSession

extension PlantedBug {
    /// Broker faults that let the bug show; `nil` if it does not concern brokers.
    var brokerFaults: FaultSet? {
        switch self {
        case .trustedFlag: FaultSet([.brokenConnection])
        case .staleMarks: FaultSet([.forgetfulBroker, .brokenConnection, .crash])
        case .missingSubscription: FaultSet([.shortSession, .brokenConnection])
        case .reusedPacketID: FaultSet([.packetIDsAnew, .brokenConnection])
        case .unknownReplay: FaultSet([.brokerCrash])
        case .greedyReplay: FaultSet([.brokerSetBack])
        case .countedCopies: FaultSet([.copyPerFilter])
        case .missingAcknowledgement: FaultSet([.queueOverflow])
        default: nil
        }
    }
}

extension World {
    /// Returns the indices of the messages that a gateway with the planted bug treats as stored.
    func tamper(
        stored: Set<Int>, of batch: [BrokerSession.Inbound], from name: String, _ gateway: SimulatedGateway
    ) -> Set<Int> {
        let resent = batch.indices.filter { batch[$0].delivery.isDuplicate }
        switch options.bug {
        case .trustedFlag: return stored.union(resent)
        case .unknownReplay: return stored.filter { batch[$0].kind.isRedelivery }
        case .greedyReplay:
            guard let first = stored.min(), !batch[first].kind.isRedelivery else { return stored }
            return stored.union(first..<batch.count)
        case .reusedPacketID:
            return stored.union(
                resent.filter { place in
                    let delivery = batch[place].delivery
                    return gateway.withCore {
                        $0.holds(broker: name, message: delivery.packetID, hash: delivery.message.hash)
                    } ?? false
                })
        default: return stored
        }
    }
}
