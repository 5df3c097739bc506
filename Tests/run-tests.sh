#!/usr/bin/env bash
# Runs the tests in several processes at a time, and prints the failures and the slowest tests.
#
#   run-tests.sh TEST-PROGRAM LOG-FOLDER [NAME…]      NAME: a target, or a suite of it, such as GatewayTests.CrashTests
#
# Two lanes run side by side. Tests with real programs and networks mostly wait: each of their suites is a job, at normal priority, so
# that gateways answer in time. All others compute: each target is a job, at low priority, one for each processor. Only the
# simulator's tests are split into suites, as together they come near a job's limit on a slow machine.
set -euo pipefail

usage="usage: run-tests.sh TEST-PROGRAM LOG-FOLDER [NAME…]"
program=$(realpath "${1:?$usage}")
logs=${2:?$usage}
shift 2

# The targets that take longest start first, so that none of them runs alone at the end.
real='SiteProcessTests FieldCaseTests CoveyNetworkTests CoveyProcessTests ControlProcessTests IntegrationTests BadInputTests GatewayTests'
real+=' GPIOChipTests MQTTLinkTests ClusterLinkTests SinksTests StateRuntimeTests'
long='SimulatorTests.FailedSeedTests GatewayCoreTests SimulatorTests.SeedTests ReplicationTests RingLogTests SharedStateTests UploadsTests SharedFeedsTests'
processors=$(nproc)

# Without this the library records the stack for each thrown error, which takes up to half of the time in tests of bad input.
export SWT_SWIFT_ERROR_BACKTRACING_ENABLED=0

rm -rf "$logs"
mkdir -p "$logs"
export program logs

# Runs one job, and adds a line to the results: passed tests, failed tests, seconds, name. The limit ends a process that hangs where
# no test's own limit applies.
job() {
    local name=$1 log=$logs/$1.log start=$SECONDS code=0 count failed
    timeout -k 10 1800 "$program" --testing-library swift-testing --no-parallel --filter "^${name//./\\.}[./]" >"$log" 2>&1 </dev/null ||
        code=$?
    count=$(sed -nE 's/.*Test run with ([0-9]+) tests? .*/\1/p' "$log" | tail -n 1)
    failed=$(grep -E '^✘ Test .* failed after ' "$log" | grep -cvE '^✘ Test run ' || true)
    # A trap ends the process without a closing line.
    if [ "$code" != 0 ] && [ "$failed" = 0 ]; then failed=1; fi
    if [ -z "$count" ]; then count=$failed; fi
    echo "$((count - failed)) $failed $((SECONDS - start)) $name" >>"$logs/results"
    if [ "$code" = 0 ]; then
        echo "passed: $name ($count tests, $((SECONDS - start)) s)"
    else
        echo "FAILED: $name (exit $code, $((SECONDS - start)) s); its log, $log, ends with:"
        grep -vE '^(◇|✔)' "$log" | tail -n 60
        # The test that was running when a trap or the limit ended the process.
        tail -n 1 "$log" | grep '^◇ Test ' || true
    fi
}

# lane WORKERS NAME…
lane() {
    local workers=$1
    shift
    printf '%s\n' "$@" | xargs -r -d '\n' -n 1 -P "$workers" bash -c 'job "$1"' job
}
export -f job lane

"$program" --testing-library swift-testing --list-tests >"$logs/tests"
suites=$(sed -E 's|/.*||' "$logs/tests" | sort -u)
if [ $# -gt 0 ]; then
    expected=0
    lane "$processors" "$@"
else
    expected=$(wc -l <"$logs/tests")
    waiting=$(for target in $real; do grep "^$target\." <<<"$suites"; done)
    computing=$({ printf '%s\n' $long; sed -E '/^SimulatorTests\./!s/\..*//' <<<"$suites"; } | awk -v real="$real" \
        'BEGIN { split(real, names, " "); for (i in names) seen[names[i]] = 1 } !seen[$0]++')
    lane $((processors + 3)) $waiting &
    nice -n 10 bash -c 'lane "$@"' lane "$processors" $computing &
    wait
fi

echo
echo "The slowest tests:"
grep -hE '^✔ Test .* passed after ' "$logs"/*.log | grep -vE '^✔ Test run ' |
    sed -E 's/^✔ Test (.*) passed after ([0-9.]+) seconds\.$/\2 s  \1/' | sort -rn | sed -n 1,20p
awk -v expected="$expected" '{ passed += $1; failed += $2; if ($2) names = names "\n  " $4 }
    END {
        if (failed) print "\nFailed:" names
        printf "\n%d passed, %d failed\n", passed, failed
        missing = expected - passed - failed
        if (missing > 0) printf "%d tests did not run\n", missing
        exit failed > 0 || missing > 0 || passed == 0
    }' "$logs/results"
