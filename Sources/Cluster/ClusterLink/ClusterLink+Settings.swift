package import Model

/// The reason why the link cannot run, and what to do about it.
package struct LinkError: Error, Hashable, CustomStringConvertible {
    package let description: String

    init(_ description: String) {
        self.description = description
    }
}

extension ClusterLink {
    package struct Settings: Sendable {
        package var host: String
        /// 0: the system selects a port for datagrams, and streams use the same.
        package var port: Int
        /// The address at which peers reach this gateway.
        package var address: PeerAddress
        package var node: NodeID
        /// Must be different for each link: datagrams are numbered from 0, and two datagrams with the same number and
        /// key would reveal both.
        package var start: StartID
        /// Configured certificates for streams; `nil`: certificates are derived from the keys.
        package var certificates: CertificateFiles?
        /// `false`: the link has only streams, and opens no UDP socket.
        package var hasDatagrams = true
        /// The name of the setting with `host` and `port`, for errors.
        package var listenSetting = "cluster.listen"

        package init(host: String, port: Int, address: PeerAddress, node: NodeID, start: StartID) {
            self.host = host
            self.port = port
            self.address = address
            self.node = node
            self.start = start
        }
    }

    /// The functions that process received messages.
    package struct Receiver: Sendable {
        let datagram: @Sendable ([UInt8], PeerAddress) async -> Void
        let frame: @Sendable ([UInt8], PeerAddress) async -> Void
        let unreachable: @Sendable (PeerAddress) -> Void
        /// Gets each frame first, on the link's thread, and must not block. Returns `true` if it has processed the
        /// frame.
        package var intercept: @Sendable ([UInt8], PeerAddress) -> Bool = { _, _ in false }

        package init(
            datagram: @escaping @Sendable ([UInt8], PeerAddress) async -> Void,
            frame: @escaping @Sendable ([UInt8], PeerAddress) async -> Void,
            unreachable: @escaping @Sendable (PeerAddress) -> Void
        ) {
            self.datagram = datagram
            self.frame = frame
            self.unreachable = unreachable
        }
    }
}
