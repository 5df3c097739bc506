import PlantSimulator
import Testing

@Suite struct RestartTests {
    @Test(arguments: try Cases.names(with: .restart)) func `a restart changes no answer`(name: String) throws {
        try Cases.check(name, .restart)
    }
}

@Suite struct FailoverTests {
    @Test(arguments: try Cases.names(with: .failover)) func `a failover changes no answer`(name: String) throws {
        try Cases.check(name, .failover)
    }
}
