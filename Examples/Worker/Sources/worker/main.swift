import Glibc
import SharedState
import StateNetwork
import StateRuntime

let addresses = ["a": "127.0.0.1:7411", "b": "127.0.0.1:7412", "c": "127.0.0.1:7413"]

guard CommandLine.arguments.count == 2 else {
    log("usage: worker a|b|c")
    exit(2)
}
let name = CommandLine.arguments[1]

do {
    let bucket = Bucket(
        "jobs", model: .linearizable(voters: ["a", "b", "c"]), store: DiskStateStore(path: "data/\(name).db"),
        transport: try TLSTransport(replica: name, addresses: addresses, key: ClusterKey(file: "cluster.key")))
    let worker = Worker(bucket: bucket)
    try await bucket.run {
        log("\(name) runs. The first start needs all three processes. Type a line to change the task.")
        await withDiscardingTaskGroup { group in
            group.addTask { await worker.compete() }
            group.addTask { await worker.readSettings() }
            group.addTask { await worker.showSettings() }
            await waitForTermination()
            // The worker releases its lock, so another one takes over at once.
            group.cancelAll()
        }
    }
} catch {
    log("worker: \(error)")
    exit(1)
}
