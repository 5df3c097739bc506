import CommandSimulator
import Commands
import GatewayControl
import Outputs
import Testing

@Suite struct CommandTests {
    @Test func commandsRunAtMostOnceUnderFaults() {
        for seed: UInt64 in 1...6 { #expect(CommandSimulation.run(seed: seed).violation == nil) }
    }

    @Test(arguments: CommandSimulation.PlantedBug.allCases) func plantedBugsAreDetected(
        bug: CommandSimulation.PlantedBug
    ) {
        #expect((1...40).contains { CommandSimulation.run(seed: $0, bug: bug).violation != nil })
    }

    @Test func ordersAreWordsOrJSON() throws {
        func order(_ text: String) throws -> CommandOrder {
            try CommandOrder(device: "d", newID: 1, payload: Array(text.utf8))
        }
        #expect(try order("ON\n").command == Command(id: "1", device: "d", verb: "on"))
        #expect(try order("pulse 5s") == order(#"{"verb":"pulse","argument":"5s","expires":"1min"}"#))
        #expect(
            try order(#"{"verb":"dim","argument":40,"id":"007"}"#).command
                == Command(id: "007", device: "d", verb: "dim", argument: "40"))
        for text in ["", "a b c", "{", #"{"verb":"on","expire":"1s"}"#, #"{"verb":"on","expires":"soon"}"#] {
            #expect(throws: Refusal.self) { try order(text) }
        }
    }

    @Test func aLongMessageArrivesWholeOrNotAtAll() throws {
        let message = Array(String(repeating: "1234567", count: 40_000).utf8)
        let (one, other) = (
            ControlFrames.frames(of: message, number: 1, channel: "c"),
            ControlFrames.frames(of: message, number: 2, channel: "c")
        )
        var receiver = ControlFrames()
        #expect(
            [one[0], other[1], other[2], [0x17], one[0], one[2]].allSatisfy {
                (try? receiver.receive($0, from: "a")) == nil
            })
        #expect(try other.compactMap { try receiver.receive($0, from: "a")?.message } == [message])
    }
}
