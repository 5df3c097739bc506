#!/bin/sh
# Packs a program built for tests into a Debian package for boards, and prints its path.
#
#   package-program.sh PROGRAM FOLDER
#
# Such a program needs Swift's runtime, which no Debian package contains, so the package includes it. The installed C libraries
# of the board are used. Needs the Debian packages binutils and python3.
set -eu
umask 022

usage="usage: package-program.sh PROGRAM FOLDER"
program=$(realpath "${1:?$usage}")
folder=$(realpath "${2:?$usage}")
here=$(cd "$(dirname "$0")" && pwd -P)

# A small program takes the place of the large one, which would be compressed for a minute.
original=$(PLUGIN=${program%/*}/stamps.so VERSION=$("$program" --version)~test SOURCE_DATE_EPOCH=$(date +%s) DEBFULLNAME=Tests \
    DEBEMAIL=tests@localhost "$here/../../Deploy/debian/build.sh" /bin/true "$folder" "$program")
stage=$(mktemp -d)
trap 'rm -rf "$stage" "$original"' EXIT
trap 'exit 1' HUP INT TERM
dpkg-deb --raw-extract "$original" "$stage"
rm "$stage/DEBIAN/md5sums"
strip -o "$stage/usr/bin/covey" "$program"
# Programs of SwiftPM also search the folder that they are in.
ldd "$program" | sed -n 's/.* => \(\/.*\) (.*/\1/p' | while read -r library; do
    case $library in
    /lib* | /usr/lib*) ;;
    *) cp "$library" "$stage/usr/bin/" ;;
    esac
done
dpkg-deb --root-owner-group -Znone --build "$stage" "$folder/covey.deb" >&2
echo "$folder/covey.deb"
