import COptional
import Threads

/// The modem of this board, through ModemManager.
enum Modem {
    /// Returns why no SMS can be sent; `nil` if there is a modem that sends them.
    static func obstacle() async -> String? { await call { covey_modem_check($0, $1) } }

    /// Returns why it has failed; `nil` once the network has the SMS.
    static func send(_ text: String, to number: String) async -> String? {
        await call { covey_modem_send(number, text, $0, $1) }
    }

    /// A modem without a network may take minutes, so the call has a thread that a cancelled task does not wait for.
    private static func call(_ body: @escaping @Sendable (UnsafeMutablePointer<CChar>, Int) -> Bool) async -> String? {
        let (results, result) = AsyncStream.makeStream(of: String?.self)
        do throws(ThreadError) {
            try Thread.start("modem") {
                var error = [CChar](repeating: 0, count: 256)
                let isDone = body(&error, 256)
                result.yield(
                    isDone
                        ? nil : String(decoding: error.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self))
            }
        } catch {
            return error.description
        }
        for await failure in results { return failure }
        return "the gateway is stopping"
    }
}
