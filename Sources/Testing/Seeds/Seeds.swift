/// Returns the seeds of a slow property test. The quick build runs about a quarter as fast, so it gets the first fifth
/// of them. `.ci/run` tries all.
package func seeds(_ all: ClosedRange<UInt64>) -> [UInt64] {
    #if OPTIMIZED
    Array(all)
    #else
    Array(all.prefix((all.count + 4) / 5))
    #endif
}
