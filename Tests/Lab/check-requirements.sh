#!/bin/sh
# Names all that this machine lacks for `make test-system`, except for packages. It installs and changes nothing.
set -eu

lacking=
lacks() {
    lacking="$lacking
- $1"
}

has_capability() {
    [ $((0x$(awk '/^CapEff:/ { print $2 }' /proc/self/status) >> $1 & 1)) = 1 ]
}

check_privileges() {
    for capability in 9:LINUX_IMMUTABLE 12:NET_ADMIN 13:NET_RAW 19:SYS_PTRACE 21:SYS_ADMIN; do
        has_capability "${capability%:*}" || lacks "the capability CAP_${capability#*:}; a container must be privileged"
    done
    unshare --net --mount true 2>/dev/null || lacks "network and mount namespaces, as each job has its own"
    [ -c /dev/loop-control ] || lacks "loop devices, for the disks of the jobs"
}

if [ "$(id -u)" != 0 ] && command -v sudo >/dev/null && sudo true; then
    exec sudo "$0"
fi

grep -qx ID=debian /etc/os-release || lacks "Debian, as the tests use its packages and its kernel's source; versions 12 and 13 are tested"
[ "$(uname -m)" = x86_64 ] || lacks "an x86-64 processor, as the GPIO tests run in user-mode Linux"
[ -e /proc/net/if_inet6 ] || lacks "a kernel with IPv6"
if [ "$(id -u)" = 0 ]; then check_privileges; else lacks "root, or sudo"; fi

[ -n "$lacking" ] || exit 0
echo "make test-system cannot run on this machine, which lacks:$lacking
make test needs none of these." >&2
exit 1
