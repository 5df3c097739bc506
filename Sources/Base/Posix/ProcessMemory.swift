import CCovey

/// Ways to use less memory on a small board.
package enum ProcessMemory {
    /// Uses one heap for all threads, so that memory freed by one can be used by another. Must be called before there
    /// is a second thread.
    package static func shareOneHeap() { covey_share_one_heap() }

    /// Releases the code that only the start needed. Pages that are needed again come from the page cache.
    package static func dropCodePages() { covey_drop_code_pages() }

    /// Releases free memory after a burst. Takes about a millisecond for ten megabytes.
    package static func trimHeap() { covey_trim_heap() }
}
