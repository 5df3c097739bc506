// Pure.
import ConnectorKit
package import Devices
package import GatewayCore
package import Model
import Replication
package import RingLog
import Settings
package import TOMLConfiguration
import Uploads

// Converts the configuration to the settings of modules that do not depend on it.

extension GatewayConfiguration {
    package var coreSettings: GatewayCore.Settings {
        var settings = GatewayCore.Settings()
        settings.clockWait = storage.clockWait
        settings.scrubInterval = storage.scrubInterval
        if storage.whenFull == .downsample { settings.downsampleWindow = storage.downsampleWindow }
        return settings
    }
}

extension StorageConfiguration {
    package var retention: RingOptions.Retention {
        switch whenFull {
        case .dropOldest: .dropOldest
        case .rejectNew: .rejectNew
        case .downsample: .downsample
        }
    }
}

extension UploadConfiguration {
    /// Equal on all gateways with the same kind of sink and target, whatever its name. Readings that one gateway has
    /// uploaded need not be uploaded by another.
    ///
    /// - Parameter isOfBoard: `true` if each board has a receiver of its own at that place.
    package func sinkID(node: NodeID, isOfBoard: Bool = false) -> SinkID {
        var name = isOfBoard ? target.localIdentity(node: node) : target.identity(node: node)
        // A peer with another filter would omit readings that this gateway wants there.
        for globs in [filter.only, filter.except] where !filter.includesAll {
            name += "\n" + globs.map(\.pattern).sorted().joined(separator: "\t")
        }
        name += filter.windows.sorted().joined() + (since?.iso8601 ?? "")
        return SinkID(name.stableHash)
    }

    package var setup: GatewayCore.SinkSetup {
        var settings = UploadSettings()
        settings.chunksInFlight = chunksInFlight
        settings.linger = linger
        settings.chunksPerRequest = chunksPerRequest
        settings.isOrdered = isOrdered
        settings.isMetered = isMetered
        settings.readingsPerSecond = maximumRate.map { Int($0.perSecond.rounded(.up)) }
        return GatewayCore.SinkSetup(name: name, isRequired: required, settings: settings)
    }
}

extension StreamCounts {
    /// The rejected and dropped readings of a device. Accepted readings are counted by the core.
    package init(lostIn counts: DeviceCounts) {
        self.init()
        for entry in counts.rejected.entries { rejected.add(UInt64(entry.count), for: entry.reason.rawValue) }
        for entry in counts.dropped.entries { dropped.add(UInt64(entry.count), for: entry.reason.rawValue) }
        received = rejected.total + dropped.total
    }
}

extension StoredDevice {
    package init(_ device: DeviceID, in core: GatewayCore, includingCopies: Bool) {
        self.init(
            readings: core.newestReadings(of: device, includingCopies: includingCopies),
            types: core.types(of: device, includingCopies: includingCopies))
    }
}

extension RingLog {
    /// The time since the newest reading; `nil` if there is none, or if the clock is not trusted.
    package func away(until now: Timestamp) -> Duration? {
        guard now.isTrusted, let newest = inventory.newest, newest <= now.wall else { return nil }
        return .milliseconds(now.wall.rawValue - newest.rawValue)
    }
}

extension SeriesInUse {
    package init(in core: GatewayCore, users: ConfiguredUsers) {
        var stored: [DeviceID: [String: UnixTime]] = [:]
        for reading in (core.latest.allEntries + core.copiedLatest.allEntries).map(\.stored.reading) {
            let time = core.ring.clock.time(of: reading.timestamp).time
            stored[reading.series.device, default: [:]].merge([reading.series.metric: time], uniquingKeysWith: max)
        }
        self.init(stored: stored, users: users)
    }
}
