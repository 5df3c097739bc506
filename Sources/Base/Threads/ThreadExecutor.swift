import DequeModule
import Synchronization

/// A thread that runs the tasks that prefer it, one job at a time. A job that blocks affects only tasks of this
/// executor.
///
/// The thread ends once the executor is retired and has no jobs left. A thread that is stuck in a job cannot be ended
/// from outside: it leaks until the job returns. A job that arrives after the thread has ended runs on the shared pool.
/// So an actor that uses this executor must retire it in its `deinit`, when no more calls can come.
package final class ThreadExecutor: TaskExecutor, SerialExecutor {
    private struct Queue {
        var jobs = Deque<UnownedJob>()
        var isRetired = false
        var hasEnded = false
    }

    private enum Next {
        case job(UnownedJob)
        case nothing
        case end
    }

    private let queue = Mutex(Queue())
    /// Has one post for each job and one for the retirement. The thread waits for them.
    private let signal = Semaphore()
    private let whenEnded: (@Sendable () -> Void)?

    /// Starts the thread. `name` is shown by the system's tools, cut to 15 bytes. The thread calls `whenEnded` last.
    package init(name: String, whenEnded: (@Sendable () -> Void)? = nil) throws(ThreadError) {
        self.whenEnded = whenEnded
        try Thread.start(name) { self.runJobs() }
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let isTaken = queue.withLock { queue in
            if queue.hasEnded { return false }
            queue.jobs.append(job)
            return true
        }
        if isTaken { signal.post() } else { globalConcurrentExecutor.enqueue(job) }
    }

    /// Lets the thread end as soon as it has no job left. May be called from its own jobs.
    package func retire() {
        queue.withLock { $0.isRetired = true }
        signal.post()
    }

    private func runJobs() {
        loop: while true {
            signal.wait()
            switch next() {
            case .job(let job):
                job.runSynchronously(isolatedTo: asUnownedSerialExecutor(), taskExecutor: asUnownedTaskExecutor())
            case .nothing: continue
            case .end: break loop
            }
        }
        whenEnded?()
    }

    private func next() -> Next {
        queue.withLock { queue in
            if let job = queue.jobs.popFirst() { return .job(job) }
            if queue.isRetired {
                queue.hasEnded = true
                return .end
            }
            return .nothing
        }
    }
}
