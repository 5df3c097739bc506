#!/bin/sh
# Builds the user-mode Linux kernel that gives the tests a real /dev/gpiochip0, and prints its path.
#
#   build-uml-kernel.sh [CACHE-FOLDER [MORE-OPTIONS-FILE]]        (default: ~/.cache/covey/uml)
#
# Debian's kernels have no gpio-sim. This one has it, and little else (kernel.config). It is built once: later runs check the cached
# kernel and end at once. Needs these Debian packages, and installs none: linux-source gcc make flex bison bc libelf-dev xz-utils.
set -eu

here=$(cd "$(dirname "$0")" && pwd -P)
cache=${1:-${XDG_CACHE_HOME:-${HOME:-}/.cache}/covey/uml}
mkdir -p "$cache"
cache=$(cd "$cache" && pwd -P)
kernel=$cache/linux
configuration=$cache/wanted.config

fail() {
    echo "build-uml-kernel.sh: $*" >&2
    exit 1
}

# The cached kernel is used only if it has exactly this configuration, and runs.
is_good() {
    [ -x "$1" ] && cmp -s "$configuration" "$cache/kernel.config" && "$1" --version >/dev/null 2>&1
}

# One build at a time: test runs may start together.
exec 9>"$cache/lock"
flock 9
cat "$here/kernel.config" ${2:+"$2"} >"$configuration"

if is_good "$kernel"; then
    echo "$kernel"
    exit 0
fi

[ "$(uname -m)" = x86_64 ] || fail "user-mode Linux exists for x86 only; this machine is $(uname -m)"
archive=$(printf '%s\n' /usr/src/linux-source-*.tar.xz | sort -V | tail -n 1)
[ -r "$archive" ] || fail "$archive is missing; install the Debian package linux-source"
for tool in gcc make flex bison bc xz tar; do
    command -v "$tool" >/dev/null || fail "$tool is missing; install gcc make flex bison bc libelf-dev xz-utils"
done

# An interrupted build leaves its tree behind: remove it, and in any case the one of this build at the end.
rm -rf "$cache"/build.*
build=$cache/build.$$
trap 'rm -rf "$build"' EXIT
trap 'exit 1' HUP INT TERM
mkdir "$build"

echo "build-uml-kernel.sh: unpacking and building; this takes a minute or a few, once" >&2
# Parts that are never built need only their Kconfig files, so two thirds of the tree are not unpacked.
tar -C "$build" --strip-components=1 --wildcards --exclude='*/drivers/gpu/*.[ch]' --exclude='*/drivers/media/*.[ch]' \
    --exclude='*/drivers/net/ethernet/*.[ch]' --exclude='*/drivers/net/wireless/*.[ch]' --exclude='*/drivers/scsi/*.[ch]' --exclude='*/sound/*.[ch]' --exclude='*.dts*' \
    --exclude='*/Documentation/*.rst' --exclude='*/tools/testing/*' -xJf "$archive"
log=$cache/build.log
: >"$log"
run() {
    "$@" >>"$log" 2>&1 || {
        tail -n 20 "$log" >&2
        fail "'$*' failed; the whole log is in $log"
    }
}
cd "$build"
run make ARCH=um KCONFIG_ALLCONFIG="$configuration" allnoconfig
# Kconfig silently drops options that it cannot set.
for option in $(grep '^CONFIG_' "$configuration"); do
    grep -qx "$option" .config || fail "the kernel's configuration did not take $option"
done
run make ARCH=um -j"$(nproc)" linux
run strip linux

./linux --version >/dev/null 2>&1 || fail "the kernel that was built does not run"
cp linux "$cache/linux.new"
# The configuration is copied last, as the kernel is not valid without it.
rm -f "$cache/kernel.config"
mv -f "$cache/linux.new" "$kernel"
cp "$configuration" "$cache/kernel.config"
is_good "$kernel" || fail "$kernel does not verify after the build"
echo "$kernel"
