import DiskSimulator
import Environment
import Firmware
import GatewaySetup
import Model
import RingLog
import Rules

extension Site: Stage {
    var displays: [any Display] { gateways }

    func connect(
        _ name: String, _ client: ClientSettings, isInReach: @escaping () -> Bool,
        receive: @escaping (Publication) -> Void
    ) -> (any DeviceConnection)? {
        Connection(
            client: name, keepAlive: client.keepAlive, will: client.will, timeline: timeline,
            route: { [unowned self] in isInReach() ? brokerAtAddress : nil }, receive: { receive($0.publication) })
    }

    func publish(_ publication: Publication) { if hasWiFi { brokerAtAddress?.publish(publication) } }

    func begin(_ trouble: Case.Trouble) -> () -> Void {
        let first = boards.first { $0.broker === brokerAtAddress } ?? boards[0]
        set(trouble, isPresent: true, firstBoard: first)
        return { [unowned self] in set(trouble, isPresent: false, firstBoard: first) }
    }

    private func set(_ trouble: Case.Trouble, isPresent: Bool, firstBoard: Board) {
        switch trouble {
        case .powerCut(let name):
            for board in name == "first board" ? [firstBoard] : boards {
                if isPresent { board.powerOff() } else { board.powerOn() }
            }
        case .disconnection(let name):
            guard let outage = Outage(rawValue: name) else { preconditionFailure("a site has no network \(name)") }
            if isPresent { outages.insert(outage) } else { outages.remove(outage) }
        case .stop where isPresent: for gateway in gateways { gateway.stop() }
        case .killedGateways where isPresent: for board in boards { board.killGateway() }
        case .stop, .killedGateways: for board in boards { board.startGateway() }
        case .readOnlyCards:
            for board in boards {
                board.card.isReadOnly = isPresent
                board.card.ring.refuse(isPresent ? .readOnly : nil)
            }
        case .destroyedBoard:
            firstBoard.powerOff()
            firstBoard.isDestroyed = true
        }
    }

    func order(_ words: [String], for device: String) {
        guard let order = try? RuleOrder(words, for: device) else { preconditionFailure("\(words) was not checked") }
        gateways.first?.ask {
            .order(order, ticket: $0)
        } answer: { [unowned self] refusal in
            trace("the order is \(refusal.map { "refused: \($0)" } ?? "carried out")")
        }
    }

    func edit(adding text: String) {
        configurationText += text
        for gateway in gateways { gateway.reload() }
    }
}
