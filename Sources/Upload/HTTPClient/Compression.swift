import Gzip

/// Compresses `bytes` to one gzip member; `nil` if zlib runs out of memory.
package func gzip(_ bytes: [UInt8]) -> [UInt8]? { GzipStream()?.compress(bytes, isLast: true) }
