import ConnectorKit
import Devices
import Environment
import Modbus
import Model
import Outputs
import Posix

/// Each writable register is a verb, and `on` and `off` switch the relay.
struct ModbusCommands: CommandTaker {
    let settings: ModbusSettings
    let terms: CommandTerms

    func check(verb: String, argument: String?) throws(CommandRefusal) { _ = try write(verb, argument) }

    func level(afterVerb verb: String, argument: String?) -> Bool? {
        guard let (register, words) = try? write(verb, argument), register.metric == settings.relay else { return nil }
        return words != [0]
    }

    private func write(_ verb: String, _ argument: String?) throws(CommandRefusal) -> (ModbusRegister, [UInt16]) {
        let switches = settings.relay == nil ? [] : ["on", "off"]
        if switches.contains(verb), argument == nil { return try write(settings.relay ?? "", verb) }
        let writable = settings.profile.registers.filter { $0.writable != nil }
        guard let register = writable.first(where: { $0.metric == verb }) else {
            let verbs = switches + writable.map { $0.metric + " VALUE" }
            throw CommandRefusal("no such command; it has " + verbs.joined(separator: ", "))
        }
        guard let words = argument.flatMap(register.words(for:)) else {
            throw CommandRefusal("\(verb) needs \(Self.values(of: register))")
        }
        return (register, words)
    }

    private static func values(of register: ModbusRegister) -> String {
        func text(_ number: Double) -> String { String(decoding: Value.number(number).plainText, as: UTF8.self) }
        guard !register.table.hasBits, var allowed = register.writable else { return "on or off" }
        var steps = ""
        if let range = register.layout.range {
            let ends = [range.lowerBound, range.upperBound].map { Double($0).scaled(by: register.scale) }.sorted()
            allowed = allowed.clamped(to: ends[0]...ends[1])
            steps = " in steps of \(text(register.scale.magnitude))"
        }
        let ends = [("from", allowed.lowerBound), ("up to", allowed.upperBound)]
        return "a number"
            + ends.filter { $1.magnitude < .greatestFiniteMagnitude }.map { " \($0) \(text($1))" }.joined() + steps
    }

    func perform(verb: String, argument: String?, before deadline: MonotonicInstant) async -> CommandResult {
        do {
            let (register, words) = try write(verb, argument)
            let bus = try ModbusBus.shared(by: settings)
            return await bus.useAtOnce(for: settings.profile) { device in
                do throws(ModbusFailure) { try device.open() } catch {
                    return .failed("not sent: \(error.text(advice: device.advice))")
                }
                guard SystemClock.monotonic < deadline else { return .failed("not sent: the bus was busy") }
                switch device.write(words, to: register, repeats: register.metric == settings.relay ? 2 : 0) {
                case .confirmed: return .done
                case .failed(let reason): return .failed(reason)
                case .unknown(let reason): return .unknown(reason)
                }
            }
        } catch {
            return .failed("not sent: \(error)")
        }
    }
}
