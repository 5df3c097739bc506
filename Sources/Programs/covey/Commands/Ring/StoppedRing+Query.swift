import HTTPAPI
import Environment
import GatewayCore
import Glibc
import LogFormat
import Model
import Posix
import RingLog
import RingTools
import Synchronization

extension StoppedRing: ReadingSource {
    /// The series of the range that was read.
    func names() -> KnownNames { KnownNames(series: knownSeries) }

    func isAlone() -> Bool { true }

    func oldest() -> UnixTime? { ring.statistics.oldest }

    func progress(_ printer: any ReadingConsumer, _ request: QueryRequest, now: UnixTime) -> String {
        disk.progress
    }
}
