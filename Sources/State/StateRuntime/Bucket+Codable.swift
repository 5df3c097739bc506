import FoundationEssentials
import Model
public import SharedState

/// A decoded value with its revision, which a compare-and-set needs.
public struct Versioned<Value> {
    /// The value.
    public var value: Value
    /// The revision of the entry.
    public var revision: String

    /// Makes a value with a revision.
    public init(value: Value, revision: String) {
        self.value = value
        self.revision = revision
    }
}

extension Versioned: Sendable where Value: Sendable {}
extension Versioned: Equatable where Value: Equatable {}

extension StateEntry {
    /// Decodes the text as JSON. Throws `invalid` if the entry has another value.
    public func decode<Value: Decodable>(as type: Value.Type) throws(StateError) -> Value {
        guard let text else { throw StateError(.invalid, "\(key) is a counter or a set, not JSON") }
        do { return try JSONDecoder().decode(type, from: Data(text.utf8)) } catch {
            throw StateError(.invalid, "the value of \(key) is not JSON of the type \(type): \(error)")
        }
    }
}

extension Bucket {
    private static let updateAttempts = 32
    private static let longestUpdatePause = Duration.seconds(4)

    /// Reads a value that was stored as JSON; `nil` if the key has none. Throws `invalid` if it cannot be decoded.
    public func get<Value: Decodable>(
        _ key: BucketKey, as type: Value.Type, session: StateSession? = nil
    ) async throws(StateError) -> Versioned<Value>? {
        guard let entry = try await get(key, session: session) else { return nil }
        return Versioned(value: try entry.decode(as: type), revision: entry.revision)
    }

    /// Writes a value as JSON. The other parameters are those of ``put(_:_:if:idempotencyKey:session:)``.
    @discardableResult
    nonisolated(nonsending) public func put(
        _ key: BucketKey, json value: some Encodable, if condition: StateRequest.Condition? = nil,
        idempotencyKey: String? = nil, session: StateSession? = nil
    ) async throws(StateError) -> StateEntry {
        let encoder = JSONEncoder()
        // A repeated write must have the same text.
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let text: String
        do { text = String(decoding: try encoder.encode(value), as: UTF8.self) } catch {
            throw StateError(.invalid, "the value for \(key) cannot be encoded as JSON: \(error)")
        }
        return try await put(key, text, if: condition, idempotencyKey: idempotencyKey, session: session)
    }

    /// Changes a JSON value of a linearizable bucket by compare-and-set, and returns the new value.
    ///
    /// `change` gets the present value, or `initial` if there is none. If another client writes in between, `change`
    /// is called again with the newer value. After 32 such attempts the error is `conflict`. After the error `unknown`,
    /// the change may have been applied. The tasks of one replica update a key one after the other.
    @discardableResult
    nonisolated(nonsending) public func update<Value: Codable>(
        _ key: BucketKey, default initial: Value, _ change: (inout Value) throws -> Void
    ) async throws -> Versioned<Value> {
        let ticket = updateTurns.join(key)
        defer { updateTurns.leave(ticket) }
        guard await updateTurns.waitForTurn(of: ticket) else { throw StateError(.unavailable, StateError.cancellation) }
        for attempt in 0..<Self.updateAttempts {
            let began = TickTimer.now
            let present = try await get(key)
            var value = try present?.decode(as: Value.self) ?? initial
            try change(&value)
            do {
                let entry = try await put(key, json: value, if: present.map { .revision($0.revision) } ?? .absent)
                return Versioned(value: value, revision: entry.revision)
            } catch {
                guard error.code == .conflict else { throw error }
            }
            // Each attempt slows the other replicas down, so the pause follows its length. A cancellation ends the next
            // request.
            let length = TickTimer.now - began + .milliseconds(1)
            let longest = (length * 4).doubled(attempt, upTo: min(length * 32, Self.longestUpdatePause))
            try? await Task.sleep(for: longest * Double.random(in: 0...1))
        }
        throw StateError(.conflict, "other clients changed \(key) in each of \(Self.updateAttempts) attempts")
    }
}
