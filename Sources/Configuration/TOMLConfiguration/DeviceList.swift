import Drivers

/// The elements of devices, with an index by id.
struct DeviceList: Hashable, Sendable {
    let all: [DeviceConfiguration]
    @Incidental private var places: [String: Int]

    init(_ all: [DeviceConfiguration]) {
        self.all = all
        let readers: [Int] = all.indices.filter { all[$0].mqtt?.onlyDescribes != true }
        places = Dictionary(readers.map { (all[$0].id, $0) }) { first, _ in first }
    }

    /// It leaves out elements that only describe the values of others.
    subscript(id: String) -> DeviceConfiguration? { places[id].map { all[$0] } }
}
