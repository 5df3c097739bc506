/// The worst severity of a gateway's conditions decides it.
package enum HealthState: String, DocumentWord {
    case ok, degraded, failed
}

/// `/healthz` and `/readyz`.
package struct HealthDocument: Document {
    package var health = HealthState.failed
    package var reasons: [String] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member.required("health", &health)
        member("reasons", &reasons, "Why the health is not ok")
    }

    package init(_ health: HealthState, reasons: [String] = []) {
        self.health = health
        self.reasons = reasons
    }
}
