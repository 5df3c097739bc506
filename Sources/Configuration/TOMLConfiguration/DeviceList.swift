import Drivers
import Model

/// The elements of devices, with an index by id.
struct DeviceList: Hashable, Sendable {
    let all: [DeviceConfiguration]
    @Incidental private var places: [String: Int]
    @Incidental private var patterns: [(pattern: DevicePattern, place: Int)]

    init(_ all: [DeviceConfiguration]) {
        self.all = all
        let readers = all.indices.filter { all[$0].mqtt?.onlyDescribes != true }
        places = Dictionary(readers.map { (all[$0].id, $0) }) { first, _ in first }
        patterns = all.indices.compactMap { place in DevicePattern(all[place].id).map { ($0, place) } }
    }

    /// It leaves out elements that only describe the values of others.
    subscript(id: String) -> DeviceConfiguration? { places[id].map { all[$0] } }

    /// Returns the elements whose patterns a device with this id fits.
    func patterns(matching id: String) -> [DeviceConfiguration] {
        patterns.filter { $0.pattern.matches(id) }.map { all[$0.place] }
    }
}
