import Glibc

/// A counting semaphore of the C library, for dedicated threads that may block.
package final class Semaphore: @unchecked Sendable {
    /// It must not move in memory.
    private let semaphore = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)

    package init() {
        sem_init(semaphore, 0, 0)
    }

    deinit {
        sem_destroy(semaphore)
        semaphore.deallocate()
    }

    /// Wakes one waiter, or lets the next one pass. From any thread.
    package func post() {
        sem_post(semaphore)
    }

    /// Blocks the calling thread until there is a post for it. Signal handlers do not end the wait.
    package func wait() {
        while sem_wait(semaphore) != 0 {}
    }
}
