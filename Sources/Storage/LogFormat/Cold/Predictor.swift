/// Predicts the next number of a column from those before it. It uses integers only, so that writer and reader get the
/// same result on every machine. All arithmetic wraps: extreme numbers get a bad prediction, but never a wrong value.
///
/// The method is exponential smoothing with a trend (Holt). `gain` determines how fast the level follows the numbers
/// (0: the level is the last number), and `trendGain` how fast the trend does. With gain 0 and no trend, the prediction
/// is the previous number (delta encoding). With both 0, it repeats the last step (delta of deltas). A higher gain
/// suits numbers that scatter around a slowly moving value, such as noise, or the times of a timer whose messages
/// arrive with varying delay.
struct Predictor {
    /// The error, divided by 2^gain, corrects the level, and in the same way the trend. Indexes in ``kinds`` are part
    /// of the stored format.
    struct Kind {
        let gain: Int
        /// `nil`: the trend is constant.
        let trendGain: Int?
    }

    static let kinds: [Kind] = [
        Kind(gain: 0, trendGain: nil), Kind(gain: 0, trendGain: 0), Kind(gain: 1, trendGain: nil),
        Kind(gain: 2, trendGain: nil), Kind(gain: 3, trendGain: nil), Kind(gain: 4, trendGain: nil),
        Kind(gain: 5, trendGain: nil), Kind(gain: 0, trendGain: 2), Kind(gain: 1, trendGain: 3),
        Kind(gain: 2, trendGain: 5), Kind(gain: 3, trendGain: 6),
    ]

    /// Level and trend are fixed-point numbers with 8 fractional bits.
    private static let fraction: Int64 = 8

    private let gain: Int64
    private let trendGain: Int64?
    /// The initial trend if the level follows slowly, else 0. Larger errors are corrected by whole steps, so that a
    /// missing message does not distort the times after it.
    private let step: Int64
    private var level: Int64 = 0
    private var trend: Int64
    private var seen: UInt64 = 0

    /// `slope`: the initial trend. The number before the first predicted one is 0.
    init(_ kind: Kind, slope: Int64) {
        gain = Int64(kind.gain)
        trendGain = kind.trendGain.map { Int64($0) }
        trend = slope << Self.fraction
        step = kind.gain > 0 ? trend : 0
    }

    @inline(__always)
    var guess: Int64 { (level &+ trend &+ 128) >> Self.fraction }

    @inline(__always)
    mutating func update(_ number: Int64) {
        seen &+= 1
        level = level &+ trend
        var error = (number << Self.fraction) &- level
        if step != 0, error.magnitude > step.magnitude >> 1 {
            let half = (error < 0) == (step < 0) ? step / 2 : -(step / 2)
            let whole = ((error &+ half) / step) &* step
            level = level &+ whole
            error = error &- whole
        }
        // At first the level is the mean of the numbers so far. Otherwise it would have to drift there from the first
        // number.
        level = level &+ (error &>> min(gain, Int64(63 - (seen &+ 1).leadingZeroBitCount)))
        if let trendGain { trend = trend &+ (error &>> trendGain) }
    }
}
