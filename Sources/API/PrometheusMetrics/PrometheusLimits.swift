/// Limits for a page of metrics, each with its reason.
package enum PrometheusLimits {
    /// Sample lines of all histograms: about 400 KB of text per scrape, which a small board renders in milliseconds. A
    /// histogram needs a line for each bucket and two more.
    package static let lines = 4096
    /// Bytes of a name, which is a few words.
    package static let nameBytes = 128
    /// Bytes of a label's value. The longest in use is a path in the supervision tree: a device and two supervisors.
    package static let labelBytes = 256
    /// Labels of one series; more are left out.
    package static let labels = 16
}
