import Model

extension Case {
    /// After a restart or a failover, the devices have connected again within this time.
    private static let recoveryTime: Duration = .seconds(100)
    /// A broker misses a device within this time. No gateway can learn that from a broker which dies first.
    private static let willTime: Duration = .seconds(20)
    private static let mostMoments: Int = 3

    /// The times at which a restart or a failover must change nothing. Each is early in a pause of the story.
    package var moments: [Duration] {
        var busy = [(from: Duration.zero, to: Duration.seconds(20))]
        for step in steps {
            switch step.content {
            case .action(.trouble(let trouble, nil)) where trouble.concernsBoards: busy.append((step.at, length))
            case .action(.trouble(let trouble, _)) where trouble.concernsBoards:
                busy.append((step.at, step.end + Board.bootTime * 2))
            case .action(.trouble): busy += [(step.at, step.at + Self.willTime), (step.end, step.end)]
            case .action: busy.append((step.at, step.end))
            case .expectation: busy.append((step.at, step.at))
            }
        }
        let all = busy.map { $0.to + .seconds(3) }.filter { time in
            time + .seconds(30) <= length && !busy.contains { $0.to >= time && $0.from < time + Self.recoveryTime }
        }
        let distinct = Set(all).sorted()
        guard distinct.count > Self.mostMoments else { return distinct }
        return (0..<Self.mostMoments).map { distinct[$0 * (distinct.count - 1) / (Self.mostMoments - 1)] }
    }

    package struct Outcome {
        /// What the owner would find wrong.
        package var findings: [String] = []
        /// What the rules have got.
        package var inputs: Set<InputKind> = []
    }

    package func run(_ variant: Variant, bug: MessageBug? = nil, tracer: ((String) -> Void)? = nil) -> Outcome {
        var outcome = Outcome()
        for moment in variant.undisturbed == nil ? [nil] : moments.map(Optional.some) {
            let site = Site(self, boards: variant.boards, bug: bug, tracer: tracer)
            let run = CaseRun(self, on: site)
            if let moment { run.disturb(at: moment, as: variant) }
            let prefix = moment.map { "with a \(variant.rawValue) at \($0.inSeconds) s, " } ?? ""
            outcome.findings += run.finish().map { prefix + $0.description }
            outcome.inputs.formUnion(site.inputs)
        }
        return outcome
    }
}

extension Case.Trouble {
    var concernsBoards: Bool {
        switch self {
        case .powerCut(let name): ["site", "boards", "first board"].contains(name)
        case .disconnection(let name): ["broker", "boards"].contains(name)
        case .stop(let name): name == "gateways"
        case .killedGateways, .readOnlyCards, .destroyedBoard: true
        }
    }
}
