import Model
import SharedState
import StateRuntime

/// One of the three processes. It works while it holds the lock.
struct Worker {
    let bucket: Bucket

    /// Competes for the lock until the task is cancelled.
    func compete() async {
        while !Task.isCancelled {
            do {
                try await bucket.withLock("worker", lease: .seconds(5)) { token in try await work(token: token) }
            } catch {
                if !Task.isCancelled { log("no longer the worker: \(error)") }
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }

    private func work(token: UInt64) async throws {
        log("\(bucket.replica) is the worker, with token \(token)")
        while true {
            let settings = try await bucket.get("settings", as: Settings.self)?.value ?? Settings()
            let progress = try await bucket.update("progress", default: Progress()) { progress in
                // This process may have been paused beyond its lease, while another one took over.
                guard token >= progress.token else { throw LockLostError(key: "worker") }
                progress.token = token
                progress.job += 1
            }
            log("job \(progress.value.job): \(settings.task)")
            try await Task.sleep(for: .seconds(1))
        }
    }

    /// Makes each line of the input the task of all workers.
    func readSettings() async {
        for await line in inputLines() {
            do { try await bucket.put("settings", json: Settings(task: line)) } catch { log("\(error.code): \(error)") }
        }
    }

    func showSettings() async {
        for await case let entry? in bucket.watch("settings") { log("settings: \(entry.text ?? "")") }
    }
}
