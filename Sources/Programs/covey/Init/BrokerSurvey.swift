import Commissioning
import Console
import MQTTLink
import Model
import Settings
import TOMLConfiguration

/// A broker at which `covey init` listens, and what it has published.
struct BrokerSurvey: Sendable {
    enum Origin {
        /// The default address, which the user has not named.
        case assumed
        /// `--broker`.
        case named
        /// mDNS.
        case announced
        /// The existing configuration has it.
        case configured
    }

    /// Its part of the plan.
    var planned: SetupPlan.Broker
    /// The settings of the connection.
    var settings: BrokerConfiguration
    var origin: Origin
    var outcome = BrokerSearch.Outcome()

    /// `true` at the address of Debian's mosquitto.
    var isDefault: Bool { settings.address.isLoopback && settings.address.port == LocalBroker.port }

    var hasAnswered: Bool { outcome.failure == nil || outcome.survey.count > 0 }

    /// Time for a connection to a broker.
    private static let connectTime = Duration.seconds(5)

    /// The brokers of the options, of mDNS and of the existing configuration, each of them once.
    static func all(
        _ options: SetupOptions, services: [FoundService], existing: ExistingSetup?,
        load: (SetupPlan) throws -> GatewayConfiguration
    ) throws -> [BrokerSurvey] {
        var plan = SetupPlan()
        // Whatever answers at the loopback address of a site's board is no broker for the other boards.
        let isInSite = existing?.isInSite ?? false
        if !isInSite || !options.broker.isEmpty { plan.brokers = options.brokers(services: services) }
        plan.nameBrokers(after: try load(plan).brokers.map(\.address))
        let configured = existing?.merged.brokers ?? []
        var surveys: [BrokerSurvey] = []
        for (index, settings) in try load(plan).brokers.enumerated() {
            let origin: Origin = !options.broker.isEmpty ? .named : index == 0 ? .assumed : .announced
            var survey = BrokerSurvey(planned: plan.brokers[index], settings: settings, origin: origin)
            if let known = existing?.broker(at: settings.address) {
                survey.adopt(known)
            } else {
                while configured.contains(where: { $0.name == survey.planned.name }) { survey.planned.name += "-2" }
            }
            if survey.isDefault, survey.settings.username == nil, LocalBroker.state == .open { survey.logInAsGateway() }
            if !surveys.contains(where: { $0.planned.name == survey.planned.name }) { surveys.append(survey) }
        }
        guard options.broker.isEmpty else { return surveys }
        let rest = configured.filter { known in !surveys.contains { $0.planned.name == known.name } }
        return surveys
            + rest.map {
                BrokerSurvey(
                    planned: SetupPlan.Broker(name: $0.name, url: "mqtt://\($0.address)"), settings: $0,
                    origin: .configured)
            }
    }

    /// Takes the name and the settings of the configured broker, except for a login of the options.
    private mutating func adopt(_ known: BrokerConfiguration) {
        origin = .configured
        planned.name = known.name
        settings = known
        guard let username = planned.username else { return }
        settings.username = username
        settings.passwordFile = planned.passwordFile ?? known.passwordFile
    }

    /// Uses the login that ``LocalBroker`` creates.
    mutating func logInAsGateway() {
        planned.username = SiteConfiguration.Login.gateway.rawValue
        planned.passwordFile = LocalBroker.passwordFile(of: .gateway)
        settings.username = planned.username
        settings.passwordFile = planned.passwordFile
    }

    /// Listens at all brokers at the same time.
    static func listen(at surveys: [BrokerSurvey], for duration: Duration) async -> [BrokerSurvey] {
        Progress.begin("listening for \(duration.text)", isDelayed: false)
        defer { Progress.end() }
        return await withTaskGroup(of: (Int, BrokerSearch.Outcome).self) { group in
            for (index, survey) in surveys.enumerated() {
                var broker = survey.settings
                // The sensors are at the board that has the virtual IP.
                broker.address.host = broker.siteAddress ?? broker.address.host
                let search = BrokerSearch(broker: broker, duration: duration, timeout: connectTime)
                group.addTask { (index, await search.run()) }
            }
            var surveys = surveys
            for await (index, outcome) in group { surveys[index].outcome = outcome }
            return surveys
        }
    }
}
