import APIDocuments
import Model
import TestKit
import Testing

@Suite("The status of any gateway speaks for the site")
struct SiteConditionTests {
    /// Waits until the gateway has exactly these conditions, each as `CODE` or `CODE@PEER`. Returns its health.
    @discardableResult
    private func waitForConditions(_ expected: [String], at member: SharedMember) async throws -> String {
        var (found, health) = ([String](), "")
        do {
            try await until("the conditions are there", every: .milliseconds(200)) {
                let document = try await member.status()
                found = document.conditions.map { [$0.code, $0.peer].compactMap(\.self).joined(separator: "@") }
                health = document.health.rawValue
                return found == expected
            }
        } catch is WaitTimeout {
            throw WaitTimeout(description: "\(member.name) has \(found), not \(expected)")
        }
        return health
    }

    @Test func `a fault of one gateway is a warning on the other, until it ends`() async throws {
        let site = try await SharedSite(2)
        try await site.start()
        let (first, second) = (site.members[0], site.members[1])
        let spare =
            "[[broker]]\nname = 'far'\nurl = 'mqtt://127.0.0.1:\(try MosquittoBroker.freePort())'\npublish = false\n"
        let device = "[[device]]\nid = 'well'\ndriver = 'mqtt'\nbroker = 'far'\ntopic = 'well'\ndecoder = 'number'\n"
        try await second.reload { $0 + spare + device }
        #expect(try await waitForConditions(["broker-unavailable@\(second.name)"], at: first) == "ok")
        #expect(try await waitForConditions(["broker-unavailable"], at: second) == "degraded")
        try await second.reload { $0.replacing(spare + device, with: "") }
        try await waitForConditions([], at: first)
        await site.end()
    }

    @Test func `a rule that only one gateway has is named once on each, until both have it`() async throws {
        let site = try await SharedSite(2)
        try await site.start()
        try await site.publish(SharedSite.topics, rate: 200)
        func addRule(_ text: String) -> String {
            text.replacing("[[upload]]", with: "rules.value = { scale = 2 }\n[[upload]]")
        }
        try await site.members[0].reload(addRule)
        for member in site.members { try await waitForConditions(["configuration-differs"], at: member) }
        try await site.members[1].reload(addRule)
        for member in site.members { try await waitForConditions([], at: member) }
        await site.end()
    }

    @Test func `another id for a topic is named, and so is a file that is too large for a copy`() async throws {
        let site = try await SharedSite(2)
        try await site.start()
        let (first, second) = (site.members[0], site.members[1])
        let (old, new) = (#"= "{device}""#, #"= "t-{device}""#)
        try await second.reload { $0.replacing(old, with: new) }
        try await waitForConditions(["configuration-differs"], at: first)
        try await second.reload { $0.replacing(new, with: old) }
        try await waitForConditions([], at: first)
        try await second.reload { $0 + "# " + String(repeating: "x", count: 50_000) + "\n" }
        try await waitForConditions(["configuration-differs"], at: first)
        await site.end()
    }
}
