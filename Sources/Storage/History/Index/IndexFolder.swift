package import Environment

/// The place of the index's files. They are written once, from start to end.
package protocol IndexFolder: Sendable {
    /// Unfinished files are among them.
    func names() -> [String]
    /// `false` only if the file is known not to exist.
    func contains(_ name: String) -> Bool
    /// Opens a file for reading. It stays readable if it is removed. Returns `nil` if the process is short of
    /// descriptors or memory.
    func open(_ name: String) throws(DiskError) -> (any IndexInput)?
    func create(_ name: String) throws(DiskError) -> any IndexOutput
    func remove(_ name: String)
}

package protocol IndexInput: AnyObject {
    var size: Int { get }
    /// Reads exactly `count` bytes.
    func read(at position: Int, count: Int) throws(DiskError) -> [UInt8]
}

/// A file that vanishes unless it is finished.
package protocol IndexOutput: AnyObject {
    func append(_ bytes: [UInt8]) throws(DiskError)
    /// Makes the content durable, and gives the file its name.
    func finish() throws(DiskError)
}
