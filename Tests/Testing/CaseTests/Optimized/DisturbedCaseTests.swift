import PlantSimulator
import Testing

/// Checks all cases, and that each input of the rules has met the disturbance in one of them.
private func checkAll(_ variant: Variant, except impossible: [InputKind] = []) throws {
    let met = try Cases.names(with: variant).flatMap { try Cases.check($0, variant) }
    // The first two need a GPIO line or a polled device, and the last a day of silence.
    let outOfReach = [InputKind.lineRead, .unreachable, .signOfLife]
    #expect(Set(InputKind.allCases).subtracting(met) == Set(outOfReach + impossible))
}

@Suite struct RestartTests {
    @Test func `a restart changes no answer`() throws { try checkAll(.restart) }
}

@Suite struct FailoverTests {
    /// A site with a virtual IP never knows that a broker has kept all messages.
    @Test func `a failover changes no answer`() throws { try checkAll(.failover, except: [.kept]) }
}
