import CMosquitto
import Environment
import Glibc
import Model

/// Selects one of the addresses of a host name.
///
/// libmosquitto's asynchronous connect tries only the first address of a name. `localhost` is often `::1` first, so a
/// broker that listens only on 127.0.0.1 would never be reached. Therefore this type tries the addresses of a name
/// before.
struct Resolver {
    struct Target: Hashable {
        /// The host for libmosquitto. With TLS this is the name, which is compared with the certificate, otherwise an
        /// address.
        var host: String
        /// The local address to connect from. With the "any" address of one family, the library skips addresses of the
        /// other family.
        var from: String?
        /// `true` if the library must try all addresses itself, which blocks.
        var needsSearch = false
    }

    struct Address {
        var text: String
        var storage: sockaddr_storage
        var length: socklen_t
    }

    let thread: LinkThread
    let settings: BrokerSettings

    func target(among addresses: [Address], deadline: MonotonicInstant) throws(LinkEnd) -> Target {
        // Four are enough: a name with more addresses usually stands for several machines, and any of them will do.
        let addresses = Array(addresses.prefix(4))
        guard addresses.count > 1 else {
            return Target(host: settings.tls == nil ? addresses[0].text : settings.host)
        }
        var timedOut = false
        var firstFailure: LinkFailure?
        for (index, address) in addresses.enumerated() {
            let now = monotonicNow()
            let share = now.duration(to: deadline) / (addresses.count - index + 1)
            guard let failure = try probe(address, until: now.advanced(by: share)) else {
                guard settings.tls != nil else { return Target(host: address.text) }
                let family = address.storage.ss_family
                if index == addresses.firstIndex(where: { $0.storage.ss_family == family }) {
                    let any = Int32(family) == AF_INET ? "0.0.0.0" : "::"
                    return Target(host: settings.host, from: index > 0 ? any : nil)
                }
                // The library would wait for minutes at each address that does not answer.
                guard !timedOut else { break }
                return Target(host: settings.host, needsSearch: true)
            }
            firstFailure = firstFailure ?? failure
            timedOut = timedOut || failure.code == .timeout
        }
        throw .failure(firstFailure ?? LinkFailure(.unreachable, "no address of \(settings.host) answers"))
    }

    /// At least one address, and at most 16. Blocks the thread in the system's resolver.
    func resolve() throws(LinkEnd) -> [Address] {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let result = thread.blocking { getaddrinfo(settings.host, String(settings.port), &hints, &list) }
        if thread.isStopping { throw .stopped }
        guard result == 0, let list else {
            throw .failure(
                LinkFailure(
                    .unknownHost,
                    "the name \(settings.host) cannot be resolved (\(String(cString: gai_strerror(result)))): check it, and the DNS"
                ))
        }
        defer { freeaddrinfo(list) }
        let addresses = sequence(first: list, next: { $0.pointee.ai_next }).prefix(16).compactMap(Self.address)
        guard !addresses.isEmpty else {
            throw .failure(LinkFailure(.unknownHost, "the name \(settings.host) has no address"))
        }
        return addresses
    }

    private static func address(_ info: UnsafeMutablePointer<addrinfo>) -> Address? {
        guard let pointer = info.pointee.ai_addr,
            info.pointee.ai_family == AF_INET || info.pointee.ai_family == AF_INET6
        else { return nil }
        let length = info.pointee.ai_addrlen
        var storage = sockaddr_storage()
        withUnsafeMutableBytes(of: &storage) {
            $0.copyMemory(from: UnsafeRawBufferPointer(start: pointer, count: min(Int(length), $0.count)))
        }
        var text = [CChar](repeating: 0, count: 64)
        guard getnameinfo(pointer, length, &text, socklen_t(text.count), nil, 0, Int32(NI_NUMERICHOST)) == 0 else {
            return nil
        }
        let end = text.firstIndex(of: 0) ?? text.endIndex
        return Address(
            text: String(decoding: text[..<end].map(UInt8.init(bitPattern:)), as: UTF8.self), storage: storage,
            length: length)
    }

    /// Opens and closes a TCP connection; `nil` if this succeeded.
    private func probe(_ address: Address, until deadline: MonotonicInstant) throws(LinkEnd) -> LinkFailure? {
        let family = Int32(address.storage.ss_family)
        let kind = Int32(SOCK_STREAM.rawValue) | Int32(SOCK_NONBLOCK.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
        let descriptor = socket(family, kind, 0)
        guard descriptor >= 0 else { return LinkFailure.system(errno) }
        defer { _ = close(descriptor) }
        let result = withUnsafePointer(to: address.storage) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(descriptor, $0, address.length) }
        }
        if result == 0 { return nil }
        guard errno == EINPROGRESS else { return LinkFailure.system(errno) }
        while monotonicNow() < deadline {
            let ready = thread.wait(socket: descriptor, read: false, write: true, until: deadline)
            if thread.isStopping { throw .stopped }
            guard ready.isWritable || ready.isBroken else { continue }
            let error = covey_socket_error(descriptor)
            return error == 0 ? nil : LinkFailure.system(error)
        }
        return LinkFailure(.timeout, "the address \(address.text) of \(settings.host) does not answer")
    }
}

/// The reason why a link's thread stopped its current work.
enum LinkEnd: Error {
    case stopped
    case failure(LinkFailure)
    case configuration(LinkConfigurationError)
}
