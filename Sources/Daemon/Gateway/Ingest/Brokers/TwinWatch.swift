import Devices
import Environment
import GatewayCore
import GatewayLog
import GatewaySetup
import KeyValue
import Logging
import Model
import RingLog
import Rules
import SavedFiles
import Supervision
import TOMLConfiguration

/// The shell of `MessageOverlap`. It knows which series are in use, and reports the twins that continue for them. It
/// does nothing until several entries read one message.
actor TwinWatch {
    private static let key: String = "twins"
    /// Each look visits all series.
    private static let lifetime: Duration = .seconds(2)

    private let context: GatewayContext
    private let store: SavedStore
    private weak var rules: RuleRunner?
    private var notices: TwinNotices
    private var known: (series: SeriesInUse, revisions: [Int], at: MonotonicInstant)?

    init(context: GatewayContext, store: SavedStore) {
        self.context = context
        self.store = store
        notices = TwinNotices(saved: store.get(Self.key, in: .identity) ?? [])
    }

    /// The rules know the series that peers read. They are made after the links.
    func connect(_ rules: RuleRunner) { self.rules = rules }

    var conditions: [Condition] { notices.conditions(at: context.clock.timestamp.wall) }

    func seriesInUse() async -> SeriesInUse {
        let now = context.clock.now
        let revisions = [context.live.changes.revision, context.sharedCatalogue.revision]
        if let known, known.revisions == revisions, known.at.duration(to: now) < Self.lifetime { return known.series }
        let core = await context.core.read { $0 }
        let series = SeriesInUse(in: core, users: await users())
        known = (series, revisions, now)
        return series
    }

    /// Without a site, a peer's control or derived series shows only in the text of its configuration.
    func users() async -> ConfiguredUsers {
        let isWatched = await rules?.engine.watchTestOfPeers
        let view = context.configuration.site == nil ? await context.core.read { $0.cluster?.configurationView } : nil
        let copies = view.map { view in
            (view.copies + ConfigurationCopies.kept(in: store)).filter { $0.node != view.own }
        }
        let words = Set((copies ?? []).flatMap { $0.text.split(whereSeparator: #""'"#.utf8.contains) })
        return ConfiguredUsers(context.live.adjusted, catalogue: context.catalogue) { series in
            isWatched?(series) ?? false || words.contains(ArraySlice(series.description.utf8))
        }
    }

    func report(_ twins: [Twin]) {
        let now = context.clock.timestamp.wall
        let sentences = twins.compactMap { notices.add($0, at: now) }
        for sentence in sentences { context.log.line(.warning, source: "twins", burst: 20, sentence) }
        if !sentences.isEmpty { store.apply([.put(.identity, key: Self.key, value: notices.saved)]) }
    }
}
