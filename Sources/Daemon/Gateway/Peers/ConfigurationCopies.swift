import Supervision
import Environment
import GatewayCore
import GatewayLog
import GatewayStatus
import KeyValue
import Logging
import Model
import Posix
import SavedFiles

/// Keeps the configurations of the cluster's gateways in the key-value store, and publishes those that
/// ``ConfigurationBook`` selects.
actor ConfigurationCopies {
    /// Time between two looks at the cluster. A changed `covey.toml` thus reaches the peers within about this time.
    private static let interval = Duration.seconds(10)
    private static let space = KeySpace("configurations")

    private let gateway: GatewayActor
    private let store: SavedStore
    private let clock: any Environment.Clock
    private let log: LimitedLog
    private let name: String
    private var book: ConfigurationBook
    private var published: [ConfigurationCopy] = []
    private var text: [UInt8]?
    private let textChanges = ChangeSignal()

    init(
        gateway: GatewayActor, store: SavedStore, clock: any Environment.Clock, log: LimitedLog, name: String
    ) {
        self.gateway = gateway
        self.store = store
        self.clock = clock
        self.log = log
        self.name = name
        book = ConfigurationBook(kept: Self.kept(in: store))
    }

    static func kept(in store: SavedStore) -> [ConfigurationCopy] {
        store.scan(space).compactMap { entry in
            NodeID(hex: entry.key).flatMap { ConfigurationCopy(node: $0, record: entry.value) }
        }
    }

    /// Sets the configuration that this gateway uses.
    func use(_ text: [UInt8]) {
        guard text.count <= ConfigurationCopy.maxBytes else {
            self.text = nil
            let limit = ConfigurationCopy.maxBytes
            log.line(
                .warning, source: "configurations",
                "other gateways keep no copy of the configuration: it has \(text.count) bytes, the limit is \(limit)")
            return
        }
        self.text = text
        textChanges.send()
    }

    func run() async {
        let changes = Changes(of: [textChanges], clock: clock)
        while await changes.next(every: Self.interval) { await update() }
    }

    private func update() async {
        guard let view = await gateway.read({ $0.cluster?.configurationView }) else { return }
        let update = book.update(view, text: text, name: name, wall: clock.timestamp.wall)
        store.apply(
            update.stored.map { .put(Self.space, key: $0.node.description, value: $0.record) }
                + update.deleted.map { .delete(Self.space, key: $0.description) })
        guard update.published != published else { return }
        published = update.published
        await gateway.handle(.configurations(published))
    }
}
