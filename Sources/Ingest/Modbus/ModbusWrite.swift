import Devices
import Model

/// The end of a write.
package enum ModbusWriteResult: Hashable, Sendable {
    /// The register has the value.
    case confirmed
    case failed(String)
    /// It may have been written.
    case unknown(String)
}

extension ModbusDevice {
    /// Writes, and reads the register back: devices acknowledge values that they then limit or ignore.
    ///
    /// - Parameter repeats: How often a write is sent again that has had neither an answer nor an effect. Only for
    ///   states.
    package func write(_ words: [UInt16], to register: ModbusRegister, repeats: Int = 0) -> ModbusWriteResult {
        func send(isMultiple: Bool) -> ModbusFailure? {
            do throws(ModbusFailure) {
                _ = try exchange(
                    .write(register.table, address: register.address, words: words, isMultiple: isMultiple))
                return nil
            } catch {
                return error
            }
        }
        var failure = send(isMultiple: words.count > 1)
        // Many devices know only the functions for several registers.
        if failure == .exception(1), words.count == 1 { failure = send(isMultiple: true) }
        if let failure, failure.isRefusal { return .failed("\(register.place): \(failure.text(advice: advice))") }
        do throws(ModbusFailure) {
            var found = try exchange(.read(register.table, register.range))
            // Some devices need a moment to apply a value.
            for _ in 0..<3 where found != words {
                try pause(.milliseconds(200))
                found = try exchange(.read(register.table, register.range))
            }
            if found == words { return .confirmed }
            if failure != nil, repeats > 0 { return write(words, to: register, repeats: repeats - 1) }
            let value = (try? register.measurement(of: found))?.value.plainText ?? Array("no value".utf8)
            let text = "\(register.place) reads \(String(decoding: value, as: UTF8.self)) after the write"
            // A register that triggers something returns to its former value.
            return .unknown(failure == nil ? text : text + ", which was not answered")
        } catch {
            return .unknown("\(register.place) cannot be read back: \(error.text(advice: advice))")
        }
    }
}
