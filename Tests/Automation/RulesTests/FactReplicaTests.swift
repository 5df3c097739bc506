import Duties
import Environment
import Model
import Testing

@testable import Rules

@Suite struct FactReplicaTests {
    private func lists(_ index: FactIndex) -> [[FactSet.Entry]] {
        [
            index.pending.map(\.entry), index.sent.map(\.entry), index.budgetUses.map(\.entry),
            index.deliveryRecords.map(\.entry), index.events.map(\.entry), index.silences.map(\.entry),
        ]
    }

    @Test(arguments: 1...UInt64(20)) func `its index and its times of arrival follow any changes`(seed: UInt64) {
        var dice = SeededRandom(seed: seed)
        let notifier = DutyID(1)
        let message = SiteNotification(notifier: notifier, notifierName: "phone", message: NotificationMessage())
        let contents: [FactSet.Content] = [
            .notification(message), .sent(message), .budgetUse(notifier: notifier),
            .event(AlarmEvent(message.message)), .silence(pattern: "*", length: .seconds(1)),
        ]
        var replica = FactReplica(of: "north")
        var arrivals: [FactSet.EntryID: Duration] = [:]
        for second in 0..<40 {
            for _ in 0..<Int.random(in: 0...12, using: &dice) {
                let id = replica.set.nextID(origin: 7)
                let content = contents.randomElement(using: &dice)!
                replica.add(.init(id: id, author: "north", time: UnixTime(0), isTimeTrusted: true, content: content))
                arrivals[id] = .seconds(second)
            }
            let gone = replica.set.entries.map(\.id).shuffled(using: &dice).prefix(.random(in: 0...10, using: &dice))
            replica.remove(Array(gone))
            replica.commit()
            replica.stampEntries(now: .seconds(second))
            for id in gone { arrivals[id] = nil }

            #expect(replica.set.entries.map(\.id) == arrivals.keys.sorted())
            #expect(lists(replica.index) == lists(FactIndex(replica.set, gateway: "north")))
            #expect((arrivals.keys + gone).allSatisfy { replica.arrival(of: $0) == arrivals[$0] })
        }
    }
}
