package import Environment

/// Independent random streams from one seed: a change in what the network draws does not change the workload.
struct Streams {
    var configuration: SeededRandom
    var workload: SeededRandom
    var network: SeededRandom
    var disk: SeededRandom
    var clocks: SeededRandom
    var processes: SeededRandom
    var sinks: SeededRandom
    /// One for each fault kind, by raw value, so that a history without one kind has the others at the same times.
    var faults: [SeededRandom]
    /// Seeds the generators of the gateways, one for each process.
    var cores: SeededRandom

    init(seed: UInt64) {
        var mother = SeededRandom(seed: seed &* 0xD129_8C2B_9A4E_61B7 &+ 0x51AB)
        configuration = SeededRandom(seed: mother.next())
        workload = SeededRandom(seed: mother.next())
        network = SeededRandom(seed: mother.next())
        disk = SeededRandom(seed: mother.next())
        clocks = SeededRandom(seed: mother.next())
        processes = SeededRandom(seed: mother.next())
        sinks = SeededRandom(seed: mother.next())
        cores = SeededRandom(seed: mother.next())
        faults = FaultKind.allCases.map { _ in SeededRandom(seed: mother.next()) }
    }
}

extension SeededRandom {
    package mutating func draw(_ low: Int64, _ high: Int64) -> Int64 { Int64.random(in: low...high, using: &self) }

    /// `true` with a probability of 1 in `count`.
    package mutating func isOne(in count: Int) -> Bool { Int.random(in: 0..<count, using: &self) == 0 }

    /// A random element of `choices`, which must not be empty.
    package mutating func pick<Choice>(_ choices: [Choice]) -> Choice {
        choices[Int.random(in: 0..<choices.count, using: &self)]
    }
}
