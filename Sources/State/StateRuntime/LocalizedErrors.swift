public import FoundationEssentials
public import SharedState

extension StateError: LocalizedError {
    /// The description, for `localizedDescription`.
    public var errorDescription: String? { description }
}

extension LockLostError: LocalizedError {
    /// The description, for `localizedDescription`.
    public var errorDescription: String? { description }
}

extension LockTimeoutError: LocalizedError {
    /// The description, for `localizedDescription`.
    public var errorDescription: String? { description }
}
