/// A rule with the key `max_age`.
package protocol AgeLimited {
    /// `nil` without the key. Each series then has the age that suits its sensor.
    var declaredAge: Duration? { get set }
}

extension AgeLimited {
    /// The limit for a sensor that reports every few minutes. See ``CurrentValues/maximumAge(of:declared:)``.
    package var maximumAge: Duration {
        get { declaredAge ?? RuleTiming.usualMaximumAge }
        set { declaredAge = newValue }
    }
}
