import CZlib

/// Compresses data to one gzip member, piece by piece. It needs about 260 kB.
package final class GzipStream {
    /// zlib keeps a pointer to it.
    private let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)

    /// `nil` if zlib has no memory.
    package init?() {
        stream.initialize(to: z_stream())
        let gzipFormat: Int32 = 15 + 16  // the largest window, with a gzip header
        let result = deflateInit2_(
            stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, gzipFormat, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION,
            Int32(MemoryLayout<z_stream>.size))
        guard result == Z_OK else { return nil }
    }

    deinit {
        deflateEnd(stream)
        stream.deallocate()
    }

    /// Returns all that a reader needs to get these bytes.
    package func compress(_ bytes: [UInt8], isLast: Bool = false) -> [UInt8] {
        var output: [UInt8] = []
        let room = Int(deflateBound(stream, UInt(bytes.count))) + 16
        bytes.withUnsafeBufferPointer { source in
            // zlib only reads the input.
            stream.pointee.next_in = UnsafeMutablePointer(mutating: source.baseAddress)
            stream.pointee.avail_in = UInt32(source.count)
            repeat {
                output += [UInt8](unsafeUninitializedCapacity: room) { buffer, count in
                    stream.pointee.next_out = buffer.baseAddress
                    stream.pointee.avail_out = UInt32(room)
                    deflate(stream, isLast ? Z_FINISH : Z_SYNC_FLUSH)
                    count = room - Int(stream.pointee.avail_out)
                }
            } while stream.pointee.avail_out == 0
        }
        return output
    }
}
