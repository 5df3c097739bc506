#!/bin/sh
# Tests the parts of CGPIOD that depend on the generation of libgpiod, on a machine that has only one of them:
#
#   check-gpiod2.sh TEST-PROGRAM [CACHE-FOLDER]            (default: ~/.cache/covey/gpiod2)
#
# 1. Compares the declarations in CGPIOD with the headers of both generations.
# 2. Runs the chip tests in the guest with libgpiod 2 of Debian 13, which the program loads instead of the installed
#    libgpiod 1. If the machine itself has libgpiod 2, the ordinary tests do this.
#
# The other generation's packages are downloaded once from the archive that this machine uses, with an apt configuration
# of their own. Nothing is installed. Needs libgpiod-dev and the kernel of build-uml-kernel.sh.
set -eu

here=$(cd "$(dirname "$0")" && pwd -P)
repository=$(cd "$here/../.." && pwd -P)
program=$(realpath "${1:?usage: check-gpiod2.sh TEST-PROGRAM [CACHE-FOLDER]}")
cache=${2:-${XDG_CACHE_HOME:-${HOME:-}/.cache}/covey/gpiod2}
mkdir -p "$cache"
cache=$(cd "$cache" && pwd -P)

fail() {
    echo "check-gpiod2.sh: $*" >&2
    exit 1
}

# Only the first generation defines this macro.
if grep -q GPIOD_LINE_BULK_MAX_LINES /usr/include/gpiod.h; then
    other=2 release=trixie packages='libgpiod-dev libgpiod3'
else
    other=1 release=bookworm packages=libgpiod-dev
fi
root=$cache/$release

exec 9>"$cache/lock"
flock 9

fetch() {
    apt=$cache/apt.$$
    rm -rf "$cache"/apt.*
    trap 'rm -rf "$apt"' EXIT
    trap 'exit 1' HUP INT TERM
    mkdir -p "$apt/lists/partial" "$apt/cache/archives/partial" "$apt/root"
    archive=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' 'Component: main' |
        grep -v -- -security | head -n 1)
    [ -n "$archive" ] || fail "apt knows no Debian archive; run apt-get update first"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive $release main" >"$apt/sources.list"
    own() {
        apt-get -qq -o Dir::Etc::sourcelist="$apt/sources.list" -o Dir::Etc::sourceparts=/dev/null \
            -o Dir::State::lists="$apt/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$apt/cache" -o APT::Sandbox::User=root "$@"
    }
    own update
    (cd "$apt" && own download $packages)
    for package in "$apt"/*.deb; do
        dpkg -x "$package" "$apt/root"
    done
    rm -rf "$root"
    mv "$apt/root" "$root"
}
[ -e "$root/usr/include/gpiod.h" ] || fetch

for headers in /usr/include "$root/usr/include"; do
    for compiler in gcc clang; do
        "$compiler" -std=c11 -Wall -Wextra -Werror -I"$headers" -I"$repository/Sources/C/CGPIOD" -fsyntax-only \
            "$here/gpiod-declarations.c" || fail "CGPIOD does not agree with $headers/gpiod.h"
    done
done
echo "check-gpiod2.sh: the declarations in CGPIOD agree with both generations of libgpiod"
[ "$other" = 2 ] || exit 0

libraries=$root/usr/lib/$(gcc -print-multiarch)
version=$(sed -n 's/^Version: //p' "$libraries/pkgconfig/libgpiod.pc")
echo "check-gpiod2.sh: chip tests with libgpiod $version"
# The tests fail if the program uses another version.
LD_LIBRARY_PATH=$libraries COVEY_LAB_GPIOD=$version \
    "$program" --testing-library swift-testing --no-parallel --filter '^GPIOChipTests\.ChipTests/'
