import Gateway
import TOMLConfiguration

/// The lines of a board's access list that limit the sensors' login.
struct SensorAccess {
    private static let denial: String = "topic deny "
    /// mosquitto skips these comments, and Covey's plugin reads them.
    private static let commandLimit: String = "# no command "
    private static let clientLimit: String = "# no client "

    let lines: [String]

    /// - Parameter ownPart: Covey's part of the access list as it is.
    init(_ setup: BrokerSetup, ownPart: Substring) {
        guard setup.narrowedTopics != nil else {
            // Only the gateway knows its devices, uploads and notifiers.
            let present = ownPart.split(separator: "\n").drop { !$0.hasPrefix("user sensor") }.dropFirst()
                .prefix { [Self.denial, Self.commandLimit, Self.clientLimit].contains(where: $0.hasPrefix) }
                .map(String.init)
            let required = setup.deniedTopics.filter { present.isEmpty || $0 != BrokerTopics.valuesFilter }
            lines = present + required.map { Self.denial + $0 }.filter { !present.contains($0) }
            return
        }
        let own = setup.deniedTopics.flatMap(setup.denials)
        let limits = setup.limits
        lines =
            (own + limits.topicsOfPeers.subtracting(own).sorted()).map { Self.denial + $0 }
            + limits.commands.sorted().map { Self.commandLimit + $0 }
            + limits.clients.sorted().map { Self.clientLimit + $0 }
    }
}
