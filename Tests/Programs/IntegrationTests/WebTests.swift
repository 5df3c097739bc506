import FoundationEssentials
import TestKit
import Testing

/// The scripts of `Tests/Web`, whose clients exist only for Python.
@Suite struct WebTests {
    @Test(arguments: ["page", "api", "alarms", "notifiers", "frost", "takeover", "terminal", "dashboards"])
    func `the script passes`(name: String) async throws { try await runScript(name) }
}

/// The scripts with devices, which run beside the others.
@Suite struct DeviceScriptTests {
    @Test(arguments: ["modbus_devices", "noisy_bus", "senders", "independent", "sign_in", "guards", "history"])
    func `the script passes`(name: String) async throws { try await runScript(name) }
}

private func runScript(_ name: String) async throws {
    let python = try #require(ProcessInfo.processInfo.environment["COVEY_LAB_PYTHON"], "make test sets it")
    let text = try await output(of: [python, "-Bu", "\(checkout)/Tests/Web/\(name).py", Site.program])
    #expect(text.hasSuffix("passed"), "\(text)")
}
