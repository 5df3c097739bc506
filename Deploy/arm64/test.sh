#!/bin/sh
# Builds the tests of the pure layers, the configuration and the POSIX module for arm64, and runs them under qemu-user.
#
#   test.sh CACHE-FOLDER [FILTER]
#
# They check the exact bytes and the properties of every format, which the sign of char, alignment or a hardware path of
# arm64 could change. Tests that start programs run only natively, in `make test` and `make test-system`.
set -eu

here=$(cd "$(dirname "$0")" && pwd -P)
cache=$(cd "${1:?usage: test.sh CACHE-FOLDER [FILTER]}" && pwd -P)
. "$here/common.sh"

# The package with only these tests, and the targets that they need.
write_package tests '
var needed: [String] = [
    "ModelTests", "LogFormatTests", "SupervisionCoreTests", "MembershipTests", "GossipStateTests", "ReplicationTests", "RingLogTests",
    "DevicesTests", "UploadsTests", "GatewayCoreTests", "PosixTests", "TOMLConfigurationTests", "SharedFeedsTests",
    "DutiesTests", "HistoryTests",
]
var kept: Set<String> = []
while let name = needed.popLast() {
    guard kept.insert(name).inserted else { continue }
    for case .byNameItem(let other, _) in package.targets.first(where: { $0.name == name })?.dependencies ?? [] { needed.append(other) }
}
package.targets.removeAll { !kept.contains($0.name) }
package.products = []'
# Optimised, like the program for boards: otherwise the emulated tests of the ring take hours.
swift_build tests -c release -Xswiftc -enable-testing --build-tests

# The simulations of whole sites in GatewayCoreTests take hours under emulation, so they run only if a filter selects
# them.
if [ $# -gt 1 ]; then set -- --filter "$2"; else set -- --skip '^GatewayCoreTests\.'; fi
# Some tests read this repository at the path that it had for the compiler. The emulator looks in the sysroot first.
mkdir -p "$cache/sysroot/cache"
ln -sfn "$repository" "$cache/sysroot/cache/tests"
emulate -E LD_LIBRARY_PATH="$cache/sysroot/usr/lib/swift/linux" \
    "$cache/tests/.build/aarch64-unknown-linux-gnu/release/coveyPackageTests.xctest" \
    --testing-library swift-testing --no-parallel "$@"
