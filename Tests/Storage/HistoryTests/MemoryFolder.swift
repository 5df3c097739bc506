import Environment
import History
import Synchronization

final class MemoryFolder: IndexFolder {
    struct State {
        var files: [String: [UInt8]] = [:]
        /// The next removals do not happen, as before a power cut.
        var keepsFiles = false
        var isFull = false
        var lacksDescriptors = false
        var readBytes = 0
        var writtenBytes = 0
    }

    private final class Input: IndexInput {
        let (bytes, folder): ([UInt8], MemoryFolder)
        var size: Int { bytes.count }

        init(_ bytes: [UInt8], _ folder: MemoryFolder) { (self.bytes, self.folder) = (bytes, folder) }

        func read(at position: Int, count: Int) -> [UInt8] {
            folder.state.withLock { $0.readBytes += count }
            return Array(bytes[position..<position + count])
        }
    }

    private final class Output: IndexOutput {
        let (name, folder): (String, MemoryFolder)
        var bytes: [UInt8] = []

        init(_ name: String, _ folder: MemoryFolder) { (self.name, self.folder) = (name, folder) }

        func append(_ more: [UInt8]) throws(DiskError) {
            guard !folder.state.withLock(\.isFull) else { throw DiskError(.full, "no space") }
            folder.state.withLock { $0.writtenBytes += more.count }
            bytes += more
        }

        func finish() { folder.state.withLock { $0.files[name] = bytes } }
    }

    let state = Mutex(State())

    func names() -> [String] { state.withLock { $0.files.keys.sorted() } }

    func contains(_ name: String) -> Bool { state.withLock { $0.files[name] != nil } }

    func open(_ name: String) throws(DiskError) -> (any IndexInput)? {
        if state.withLock(\.lacksDescriptors) { return nil }
        guard let bytes = state.withLock({ $0.files[name] }) else { throw DiskError(.failed, "no such file") }
        return Input(bytes, self)
    }

    func create(_ name: String) -> any IndexOutput { Output(name, self) }

    func remove(_ name: String) { state.withLock { if !$0.keepsFiles { $0.files[name] = nil } } }
}
