import Devices
import GatewaySetup
import Model
import Rules
import Supervision
import Synchronization

/// What waits for the rules. It drops the oldest, so that rules cannot delay ingest, and costs nothing on a gateway
/// without rules.
final class RuleInbox: Sendable {
    let inputs = Mailbox<RuleInput>(capacity: 8192, overflow: .dropOldest)
    let isOpen = Atomic(false)

    func offer(_ readings: some Sequence<Reading>, boot: BootID) {
        guard isOpen.load(ordering: .relaxed) else { return }
        inputs.offer(contentsOf: RuleInput.inputs(of: readings, boot: boot))
    }

    func offer(_ reports: [SourceReport]) {
        if isOpen.load(ordering: .relaxed) { inputs.offer(contentsOf: reports.map(RuleInput.init)) }
    }
}
