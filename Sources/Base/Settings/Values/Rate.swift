/// A limit for events per second.
package struct Rate: Hashable, Sendable {
    /// Above zero.
    package var perSecond: Double

    package init(perSecond: Double) {
        self.perSecond = perSecond
    }
}
