import Model

/// A reading on its way into a cold block. Indexes replace what many readings share.
struct ColdRow {
    enum Kind: UInt8 {
        case number, flag, text
    }

    /// Index in the builder's list of logs.
    var log: Int32
    /// Index in the segment's dictionary.
    var series: Int32
    /// Index in the builder's list of clock contexts.
    var context: Int32
    var kind: Kind
    var quality: UInt8
    var offset: UInt64
    var uptime: Int64
    /// Bit pattern of a number, 0 or 1 for a flag, or the text's index in the builder's list.
    var bits: UInt64
    /// Unix time in milliseconds.
    var deviceTime: Int64?
}
