// Pure.

/// What happens to a plant in one run. It does not depend on what the gateways do.
package struct PlantScenario: Sendable {
    /// The file that has the frost alarm.
    package enum AlarmFile: Sendable {
        case site
        /// That of the first board, from before the site was set up.
        case firstBoard
    }

    package let name: String
    package internal(set) var boards: Int
    /// `nil` for the equipment of ``PlantRules``.
    package var example: ExampleSite?
    package var alarmFile = AlarmFile.site
    /// Further sensors and alarms. Only the simulator has them.
    package var yard: Yard?
    /// Only the simulator has the ``Nursery``.
    package var hasNursery: Bool = false
    /// `false` if the messages about faults are only counted. Overlapping faults need any number of true messages.
    package var limitsMessages: Bool = true
    /// `false` without `[site]`. Several boards then share a broker on another machine.
    package var hasSite = true
    /// `false` if the relays are set to be off when their power returns, as the guide asks.
    package var hasFactorySettings = false
    /// How late the relays report, in milliseconds.
    package var relayDelay = 5
    package var timeZone = "UTC"
    /// The local date of its beginning, in days since 1970. The clocks must not change on that day.
    package var startDay = 20_413
    /// The local time of its beginning, in seconds after midnight.
    package var startTime = 4 * 3600 + 40 * 60
    /// In the order of their times.
    package internal(set) var events: [(at: Duration, event: PlantEvent)] = []
    package internal(set) var length = Duration.zero

    package init(_ name: String, boards: Int) {
        self.name = name
        self.boards = boards
    }

    package var hasExternalBroker: Bool { !hasSite && boards > 1 }

    /// Those on the network.
    package var relays: [PlantDevice] { (example?.relays ?? [.pump, .heater]) + nursery.map(\.relay) }

    var nursery: [Nursery.Control] { hasNursery ? Nursery.controls : [] }

    /// Adds events at the present end.
    package mutating func add(_ new: PlantEvent...) { events += new.map { (length, $0) } }

    package mutating func wait(_ seconds: Int) { length += .seconds(seconds) }

    /// Adds a fault that lasts for the time that `meanwhile` adds.
    package mutating func during(_ fault: PlantFault, _ meanwhile: (inout PlantScenario) -> Void) {
        if case .board(let board, .noClock) = fault {
            restart(board, with: .begin(fault))
        } else {
            add(.begin(fault))
        }
        meanwhile(&self)
        if case .board(let board, .readOnlyCard) = fault {
            restart(board, with: .end(fault))
        } else {
            add(.end(fault))
        }
    }

    private mutating func restart(_ board: Int, with event: PlantEvent) {
        during(.board(board, .powerCut)) { scenario in
            scenario.add(event)
            scenario.wait(5)
        }
    }
}
