#!/bin/sh
# Runs one command as root inside user-mode Linux, on the host's own file system, and ends with its exit code.
#
#   run-in-guest.sh FOLDER COMMAND [ARGUMENT…]
#
# FOLDER (created if missing) gets these files: output (of the command), console.log (of the guest's kernel) and status
# (the exit code; missing if the guest crashed). The guest has configfs with gpio-sim, so the command can create its own
# /dev/gpiochip0.
# Environment: COVEY_LAB_KERNEL, the kernel of build-uml-kernel.sh (default: the one of `make lab`); COVEY_LAB_TIMEOUT,
# seconds until the guest is stopped (default 120); COVEY_LAB_SIMULATED_TIME=1, the guest's time passes only while all
# its processes wait. Exit code 125: no result.
set -eu

here=$(cd "$(dirname "$0")" && pwd -P)
kernel=${COVEY_LAB_KERNEL:-${XDG_CACHE_HOME:-${HOME:-}/.cache}/covey/uml/linux}
[ $# -ge 2 ] || {
    echo "usage: run-in-guest.sh FOLDER COMMAND [ARGUMENT…]" >&2
    exit 125
}
[ -x "$kernel" ] || {
    echo "run-in-guest.sh: there is no kernel $kernel; run 'make lab' first" >&2
    exit 125
}
folder=$1
shift
mkdir -p "$folder"
folder=$(cd "$folder" && pwd -P)
rm -f "$folder/status" "$folder/output" "$folder/console.log"

quote() {
    printf "'%s' " "$(printf %s "$1" | sed "s/'/'\\\\''/g")"
}
{
    printf 'cd %s\n' "$(quote "$PWD")"
    printf 'exec '
    for word in "$@"; do quote "$word"; done
    echo
} >"$folder/command"

timeout --kill-after=5 "${COVEY_LAB_TIMEOUT:-120}" "$kernel" root=none rootfstype=hostfs rootflags=/ rw mem=512M \
    init="$here/guest-init.sh" con=null con0=fd:0,fd:1 quiet ${COVEY_LAB_SIMULATED_TIME:+time-travel=inf-cpu} LAB_FOLDER="$folder" \
    </dev/null >"$folder/console.log" 2>&1 || true

[ -r "$folder/status" ] || {
    echo "run-in-guest.sh: the guest ended without a result; its console:" >&2
    tail -n 20 "$folder/console.log" >&2
    exit 125
}
exit "$(cat "$folder/status")"
