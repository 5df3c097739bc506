import Devices
import Model

/// Polls the configured registers of a device, and those that it describes by SunSpec.
package struct ModbusReader: Sendable {
    private struct Part: Sendable {
        /// `inverter`, `meter2`
        let name: String
        let model: Int
        var poller: ModbusPoller
    }

    /// A model's id is read with its values: a new meter or new firmware moves the models.
    private static let modelMetric = "(model)"

    private var configured: ModbusPoller
    private let limits: ModbusLimits
    private let isSunSpec: Bool
    private let bases: [Int]
    private var parts: [Part] = []
    private var serials: [String: [[UInt16]]] = [:]
    /// The names of parts that an earlier search has found, and the last one has not.
    private var vanished: Set<String> = []
    /// `nil` for the next poll.
    private var nextSearch: Duration?
    /// Devices may ignore a wrong address, so each base is the first in turn.
    private var firstBase = 0

    /// - Parameter base: The address at which the SunSpec models begin; `nil` tries the usual ones.
    package init(_ registers: [ModbusRegister], limits: ModbusLimits, isSunSpec: Bool, base: Int? = nil) {
        bases = base.map { [$0] } ?? SunSpec.bases
        configured = ModbusPoller(registers, limits: limits)
        self.limits = limits
        self.isSunSpec = isSunSpec
    }

    package mutating func poll(_ device: some ModbusDevice) -> ModbusPoll {
        var poll = configured.poll(device)
        guard isSunSpec else { return poll }
        do throws(ModbusFailure) {
            if nextSearch.map({ device.now >= $0 }) ?? true { try search(device) }
            if parts.isEmpty {
                poll.reject(
                    "the device has no SunSpec inverter, meter or battery; enable SunSpec there, and check unit_id and base_address"
                )
            }
            for name in vanished.sorted() {
                poll.reject("the SunSpec \(name) has vanished; restart the gateway if it was removed")
            }
            readParts(device, into: &poll)
        } catch {
            poll.failure = error
            poll.reject("SunSpec: \(error.text(advice: device.advice))")
        }
        return poll
    }

    private mutating func readParts(_ device: some ModbusDevice, into poll: inout ModbusPoll) {
        var found: [Measurement] = []
        var absent: [String] = []
        for index in parts.indices {
            let part = parts[index].poller.poll(device)
            poll.transcript += part.transcript
            poll.failure = part.failure ?? poll.failure
            poll.decoded.dropped.merge(part.decoded.dropped)
            poll.decoded.rejections += part.decoded.rejections.filter { !$0.detail.hasPrefix(Self.modelMetric) }
            let id = part.decoded.measurements.first { $0.metric == Self.modelMetric }
            if id?.value == .number(Double(parts[index].model)) {
                found += part.decoded.measurements.dropFirst()
                absent += part.decoded.absent
            } else if part.failure == nil {
                // Another part may have taken the place of one with the same model.
                nextSearch = nil
                return poll.reject(
                    "the SunSpec \(parts[index].name) has moved or cannot be read, and is looked for again")
            } else if index == 0 {
                break
            }
        }
        let own = Set(configured.registers.map(\.metric))
        poll.decoded.measurements += found.filter { !own.contains($0.metric) }
        poll.decoded.absent += absent.filter { !own.contains($0) }
    }

    private mutating func search(_ device: some ModbusDevice) throws(ModbusFailure) {
        for _ in bases {
            let base = firstBase
            firstBase = (firstBase + 1) % bases.count
            guard let chain = try SunSpec(device, base: bases[base]) else { continue }
            firstBase = base
            return adopt(chain, now: device.now)
        }
        parts = []
    }

    private mutating func adopt(_ chain: SunSpec, now: Duration) {
        var limits = limits
        limits.gap = limits.block
        vanished.formUnion(parts.map(\.name))
        parts = chain.registers(serials: &serials).map { name, model, registers in
            let id = ModbusRegister(metric: Self.modelMetric, address: model.address)
            return Part(name: name, model: model.id, poller: ModbusPoller([id] + registers, limits: limits))
        }
        vanished.subtract(parts.map(\.name))
        // A model may also be appended.
        nextSearch = parts.isEmpty ? nil : now + .seconds(chain.isComplete && vanished.isEmpty ? 3600 : 60)
    }
}

extension ModbusPoll {
    fileprivate mutating func reject(_ reason: String) { decoded.rejections.append(Rejection(.readFailed, reason)) }
}
