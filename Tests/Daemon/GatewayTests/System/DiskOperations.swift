import FoundationEssentials

/// The writes of a gateway to its ring, with all bytes, and its acknowledgements to the broker, in order, from a log of
/// `strace`.
struct DiskOperations {
    enum Operation {
        case write(position: Int, bytes: [UInt8])
        case sync
        /// A message with this payload under the topic `load/DEVICE`.
        case acknowledged(device: String, text: String)
    }

    private(set) var operations: [Operation] = []

    /// The command that starts a program so that the log has all bytes of its writes. The largest is 256 KiB.
    static func command(output: String) -> [String] {
        ["/usr/bin/strace", "-D", "-f", "--seccomp-bpf", "-ttt", "-yy", "-xx", "-s", "300000", "-o", output]
            + ["-e", "trace=read,recvfrom,recvmsg,write,writev,sendto,sendmsg,pwrite64,fdatasync"]
    }

    init(contentsOf path: String, ring: String, brokerPort: Int) throws {
        let log = try StraceLog(contentsOf: path)
        var incoming: [String: PacketStream] = [:]
        var outgoing: [String: PacketStream] = [:]
        var published: [String: [Int: (device: String, text: String)]] = [:]
        for call in log.calls where call.result >= 0 {
            if call.target == ring {
                switch call.name {
                case "pwrite64": operations.append(.write(position: call.position ?? 0, bytes: call.quickBytes))
                case "fdatasync": operations.append(.sync)
                default: break
                }
            } else if call.target.hasSuffix("->127.0.0.1:\(brokerPort)]"), call.result > 0 {
                let bytes = Array(call.bytes.prefix(call.result))
                if call.name.hasPrefix("re") {
                    if call.arguments.contains("MSG_PEEK") { continue }
                    for packet in incoming[call.target, default: PacketStream()].append(bytes) {
                        guard let id = packet.publishedID, let message = packet.message else { continue }
                        published[call.target, default: [:]][id] = message
                    }
                } else {
                    for packet in outgoing[call.target, default: PacketStream()].append(bytes) {
                        guard let id = packet.acknowledgedID, let message = published[call.target]?[id] else {
                            continue
                        }
                        operations.append(.acknowledged(device: message.device, text: message.text))
                    }
                }
            }
        }
    }
}

extension StraceLog.Call {
    /// As ``bytes``, but fast enough for millions of bytes.
    fileprivate var quickBytes: [UInt8] {
        var text = arguments
        return text.withUTF8 { buffer in
            var bytes: [UInt8] = []
            bytes.reserveCapacity(buffer.count / 4)
            guard var place = buffer.firstIndex(of: UInt8(ascii: "\"")) else { return [] }
            place += 1
            // Four characters for each byte: "\x41\x42".
            while place + 3 < buffer.count, buffer[place] == UInt8(ascii: "\\") {
                bytes.append(Self.digit(buffer[place + 2]) << 4 | Self.digit(buffer[place + 3]))
                place += 4
            }
            return bytes
        }
    }

    private static func digit(_ character: UInt8) -> UInt8 { character < 58 ? character - 48 : character - 87 }
}
