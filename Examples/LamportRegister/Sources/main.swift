import SharedState
import StateSimulator

let writesTakeEffect = StateProperty("a write takes effect") { history in
    for operation in history.operations {
        guard let text = operation.written, let response = operation.response, response.entry?.text != text else {
            continue
        }
        return
            "\(operation.replica) acknowledged \(operation.request.key) = \(text), and kept \(response.entry?.text ?? "no value")"
    }
    return nil
}

for (title, model) in [("correct model", LamportRegister()), ("planted bug", LamportRegister(forgetsClock: true))] {
    let simulation = Simulation(model: model, store: .disk, properties: [writesTakeEffect])
    print("\(title):", simulation.firstViolation(seeds: 1...10)?.description ?? "no violation")
}
