package import Environment
package import Model
import Synchronization

/// Who has sent a message.
package struct Sender: Hashable, Sendable {
    /// Replaces `{device}`.
    package var name: String
    /// Tells senders of one name apart: an EUI, an application, a serial number.
    package var identity: String?

    package init(_ name: String, identity: String? = nil) {
        self.name = name
        self.identity = identity
    }

    /// `NAME@IDENTITY`, with a hash in place of an identity that is long or no plain word.
    package static func qualified(_ name: String, by identity: String, limit: Int = Limits.deviceNameBytes) -> String {
        let isPlain =
            (1...36).contains(identity.utf8.count)
            && identity.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.:".contains($0)) }
        let suffix = "@" + (isPlain ? identity : shortHash(identity))
        return shortened(name, to: limit - suffix.utf8.count) + suffix
    }
}

/// Eight hexadecimal digits that are equal on all gateways.
package func shortHash(_ text: String) -> String { String(String(text.stableHash | 1 << 63, radix: 16).suffix(8)) }

/// A name that is too long ends in `~` and its hash, so that different names stay different.
package func shortened(_ name: String, to limit: Int) -> String {
    guard name.utf8.count > limit else { return name }
    var start = name.unicodeScalars.prefix(max(limit - 9, 0))
    while Substring(start).utf8.count > max(limit - 9, 0) { start.removeLast() }
    return String(start) + "~" + shortHash(name)
}

/// Gives senders of equal names different devices. A name stays as it is while it has one sender. Once a second one
/// appears, each is `NAME@IDENTITY`, so the result does not depend on which of them a gateway has heard first.
package final class SenderNames: Sendable {
    private struct State {
        /// The sender of each name that has only one, and when it was last heard.
        var owners: [DeviceID: (identity: String, heardAt: MonotonicInstant?)] = [:]
        var ambiguous: Set<DeviceID> = []
        var unreported: [DeviceID] = []
        var isUnsaved = false
        var now: MonotonicInstant?
    }

    /// A new sender that takes the name of one that has been silent for so long is its replacement.
    private static let replacementAfter = Duration.seconds(86_400)

    /// A new device needs a place before it has made another one give way.
    private static let limit: Int = 2 * Limits.devices

    private let state = Mutex(State())

    package init() {}

    package func device(for id: DeviceID, identity: String?) -> DeviceID {
        guard let identity = identity.map({ shortened($0, to: 64) }) else { return id }
        let isAmbiguous = state.withLock { state in
            if state.ambiguous.contains(id) { return true }
            let owner = state.owners[id]
            guard owner != nil || state.owners.count + state.ambiguous.count < Self.limit else { return false }
            let silence = owner?.heardAt.flatMap { heard in state.now.map { heard.duration(to: $0) } } ?? .zero
            if owner?.identity != identity { state.isUnsaved = true }
            guard let owner, owner.identity != identity, silence < Self.replacementAfter else {
                state.owners[id] = (identity, state.now)
                return false
            }
            state.owners[id] = nil
            state.ambiguous.insert(id)
            state.unreported.append(id)
            return true
        }
        return isAmbiguous ? DeviceID(Sender.qualified(id.rawValue, by: identity)) : id
    }

    /// Learns from the devices of stored series, also those of other gateways, which names have several senders.
    package func learn(from devices: some Sequence<DeviceID>) {
        let names = Set(
            devices.compactMap { id in id.rawValue.lastIndex(of: "@").map { DeviceID(String(id.rawValue[..<$0])) } })
        state.withLock { state in
            for name in names.subtracting(state.ambiguous) where state.ambiguous.count < Limits.devices {
                state.ambiguous.insert(name)
                if state.owners.removeValue(forKey: name) != nil { state.isUnsaved = true }
            }
        }
    }

    /// Frees the places of evicted devices. A name that has had several senders stays ambiguous.
    package func forget(_ devices: Set<DeviceID>) {
        state.withLock { state in
            for device in devices where state.owners.removeValue(forKey: device) != nil { state.isUnsaved = true }
        }
    }

    /// `false` as long as no sender has had an identity.
    package var isInUse: Bool { state.withLock { !$0.owners.isEmpty || !$0.ambiguous.isEmpty } }

    /// Call it now and then. Returns the names that have become ambiguous, and what to save if that has changed.
    package func advance(to now: MonotonicInstant) -> (ambiguous: [DeviceID], saved: [UInt8]?) {
        state.withLock { state in
            if state.now == nil { state.owners = state.owners.mapValues { ($0.identity, now) } }
            state.now = now
            guard exchange(&state.isUnsaved, with: false) else { return ([], nil) }
            var json = JSONWriter()
            json.object { json in
                for name in state.ambiguous.union(state.owners.keys).sorted() {
                    json.key(name.rawValue)
                    if let owner = state.owners[name] { json.string(owner.identity) } else { json.null() }
                }
            }
            return (exchange(&state.unreported, with: []), json.bytes)
        }
    }

    /// Damaged bytes are ignored: the names are learned again.
    package func restore(_ saved: [UInt8]) {
        state.withLock { state in
            for member in (JSONValue(saved)?.members ?? []).prefix(Self.limit) {
                guard let name = DeviceID(validating: member.name) else { continue }
                if let identity = member.value.string {
                    state.owners[name] = (identity, nil)
                } else {
                    state.ambiguous.insert(name)
                }
            }
        }
    }
}
