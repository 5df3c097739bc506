extension Duration {
    /// The pause before a retry: this duration, doubled for each of `count` earlier failures, and at most `limit`.
    ///
    /// No count overflows. A negative one is taken as zero.
    package func doubled(_ count: Int = 1, upTo limit: Duration) -> Duration {
        var pause = self
        var remaining = count
        while remaining > 0, pause > .zero, pause < limit {
            pause *= 2
            remaining -= 1
        }
        return Swift.min(pause, limit)
    }
}
