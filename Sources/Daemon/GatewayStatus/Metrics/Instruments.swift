import Model
import PrometheusMetrics
package import Uploads
import Synchronization

/// The measurements that a gateway takes while it runs. All other metrics come from the same state as `covey status`,
/// so that both agree.
package final class Instruments: Sendable {
    /// Devices with lines of their own on the page: some 150 KB. The other devices are summed up.
    private static let deviceLimit = 256

    private static let commitDuration = HistogramFamily(
        "covey_commit_duration_seconds", "How long writing and syncing a block took.",
        // From a sync of good flash to a card that hangs.
        bounds: [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10])
    private static let sizes: [Double] = [1, 4, 16, 64, 256, 1024, 4096, 16_384]
    private static let commitReadings = HistogramFamily(
        "covey_commit_readings", "Readings that one block made durable.", bounds: sizes)
    private static let batchMessages = HistogramFamily(
        "covey_broker_batch_messages", "Messages of a broker that one commit made durable.", bounds: sizes)
    private static let commitWindow = HistogramFamily(
        "covey_broker_commit_window_seconds",
        "The achieved commit window: from a batch's first message to its acknowledgement.",
        bounds: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 1.5, 2.5, 5, 10, 30, 60])
    private static let requestDuration = HistogramFamily(
        "covey_sink_request_duration_seconds", "How long a sink took to answer a batch.",
        bounds: [0.005, 0.025, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30])

    private enum Outcome: String, CaseIterable {
        case accepted, refused, unavailable
    }

    let histograms = Histograms()
    private let shownDevices = Mutex<Set<DeviceID>>([])
    private let growths = Mutex<[String: (last: Int, sum: UInt64)]>([:])

    /// The histograms of these brokers and sinks are on the page from the start. A reload may add others.
    package init(brokers: [String], sinks: [String]) {
        for family in [Self.commitDuration, Self.commitReadings] { histograms.record(nil, in: family) }
        for broker in brokers {
            for family in [Self.batchMessages, Self.commitWindow] {
                histograms.record(nil, in: family, [("broker", broker)])
            }
        }
        for sink in sinks { record(nil, as: nil, of: sink) }
    }

    /// The disk has completed a commit, or refused it.
    package func committed(_ readings: Int, in duration: Duration) {
        histograms.record(duration.inSeconds, in: Self.commitDuration)
        histograms.record(Double(readings), in: Self.commitReadings)
    }

    /// A broker's batch was acknowledged.
    package func acknowledged(_ messages: Int, of broker: String, window: Duration) {
        histograms.record(Double(messages), in: Self.batchMessages, [("broker", broker)])
        histograms.record(window.inSeconds, in: Self.commitWindow, [("broker", broker)])
    }

    /// A sink has answered a request.
    package func answered(_ outcome: SendOutcome, by sink: String, in duration: Duration) {
        switch outcome {
        case .accepted, .partial: record(duration, as: .accepted, of: sink)
        case .refused, .tooLarge: record(duration, as: .refused, of: sink)
        case .unavailable: record(duration, as: .unavailable, of: sink)
        case .omitted, .deferred: break
        }
    }

    /// A sink always has the histograms of all outcomes, so that their ratios are defined.
    private func record(_ duration: Duration?, as outcome: Outcome?, of sink: String) {
        for each in Outcome.allCases {
            histograms.record(
                each == outcome ? duration?.inSeconds : nil, in: Self.requestDuration,
                [("sink", sink), ("outcome", each.rawValue)])
        }
    }

    /// The devices with lines of their own. A device keeps its lines, as a counter must not disappear.
    func shown(of devices: [DeviceID]) -> Set<DeviceID> {
        shownDevices.withLock { shown in
            for device in devices where shown.count < Self.deviceLimit { shown.insert(device) }
            return shown
        }
    }

    /// The sum of all increases of a number that may also decrease, as a counter must not.
    func grown(_ name: String, _ value: Int) -> UInt64 {
        growths.withLock { growths in
            let before = growths[name] ?? (last: 0, sum: 0)
            let sum = before.sum + UInt64(max(0, value - before.last))
            growths[name] = (value, sum)
            return sum
        }
    }
}
