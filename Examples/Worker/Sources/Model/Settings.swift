/// The settings of the worker, which every process may change.
public struct Settings: Codable, Sendable {
    /// What the worker does in each job.
    public var task: String

    /// Makes settings.
    public init(task: String = "check the pumps") { self.task = task }
}

/// How far the workers have come.
public struct Progress: Codable, Sendable {
    /// The number of the latest job that a worker has begun.
    public var job = 0
    /// The fencing token of that worker.
    public var token: UInt64 = 0

    /// Makes the progress before the first job.
    public init() {}
}
