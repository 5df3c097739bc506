import Testing

@testable import Gateway

@Suite("Connections to the board's broker")
struct ConnectionTableTests {
    /// The broker is at 192.168.1.50. Its clients are a sensor at .20, and this board from .11 and from .50.
    private let table = """
          sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
           0: 00000000:075B 00000000:0000 0A 00000000:00000000 00:00000000 00000000   104        0 20311
           1: 3201A8C0:075B 1401A8C0:C350 01 00000000:00000000 00:00000000 00000000   104        0 20312
           2: 3201A8C0:075B 0B01A8C0:C351 01 00000000:00000000 00:00000000 00000000   104        0 20313
           3: 3201A8C0:075B 3201A8C0:C352 01 00000000:00000000 00:00000000 00000000   104        0 20314
        """

    @Test(
        "The board's own connections are no clients, also after it has lost the virtual IP",
        arguments: [["192.168.1.11", "192.168.1.50"], ["192.168.1.11"]])
    func ownConnections(hosts: [String]) {
        #expect(BrokerConnection.all(port: 1883, in: table, ownHosts: hosts).map(\.remote) == ["192.168.1.20:50000"])
    }
}
