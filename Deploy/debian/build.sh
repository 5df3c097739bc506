#!/bin/sh
# Packs a program into a Debian package, and prints the package's path. Equal input gives equal packages.
#
#   build.sh PROGRAM FOLDER [NATIVE-PROGRAM]
#
# NATIVE-PROGRAM runs on this machine and describes its commands, for packages of other architectures.
# Environment:
#   PLUGIN                 the plugin for mosquitto; default: stamps.so beside PROGRAM
#   VERSION                the package's version; default: the program's, with the time of the last change unless the commit's tag is
#                          vVERSION
#   SOURCE_DATE_EPOCH      the time of all files; default: that of the last change
#   DEBFULLNAME, DEBEMAIL  the maintainer; default: the committer
# Needs from Debian: binutils dpkg python3.
set -eu
umask 022

usage="usage: build.sh PROGRAM FOLDER [NATIVE-PROGRAM]"
program=$(realpath "${1:?$usage}")
folder=$(realpath "${2:?$usage}")
native=$(realpath "${3:-$program}")
plugin=$(realpath -e "${PLUGIN:-${program%/*}/stamps.so}")
here=$(cd "$(dirname "$0")" && pwd -P)
cd "$here/../.."

fail() {
    echo "build.sh: $*" >&2
    exit 1
}

# The commit's time, or that of a newer file that differs from it. Without the latter, changed packages would have the number of the
# installed one, and apt would ignore them.
last_change() {
    { git log -1 --format=%ct && git diff -z --name-only HEAD | xargs -0 -r stat --format=%Y 2>/dev/null || :; } | sort -n | tail -n 1
}
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(last_change)}
export SOURCE_DATE_EPOCH
maintainer="${DEBFULLNAME:-$(git log -1 --format=%cn)} <${DEBEMAIL:-$(git log -1 --format=%ce)}>"
number=$("$native" --version)
[ -n "$number" ] || fail "$native does not print its version"
if [ -n "${VERSION:-}" ]; then
    version=$VERSION
elif git tag --points-at HEAD | grep -qxF "v$number" && git diff --quiet HEAD; then
    version=$number
else
    # apt upgrades only to higher versions. The tilde sorts this one before the release of that number.
    version=$number~$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y%m%d.%H%M%S)
fi

case $(readelf -h "$program" | sed -n 's/^ *Machine: *//p') in
*X86-64*) architecture=amd64 ;;
AArch64) architecture=arm64 ;;
*) fail "$program is neither for amd64 nor for arm64" ;;
esac

# The packages of the libraries that the program is linked with. Libraries that it loads on demand are recommended below.
# The names are those of Debian 12. Debian 13 provides them, too, where its own have a suffix such as t64.
dependencies() {
    libc=$(readelf -V "$program" | grep -o 'GLIBC_[0-9.]*' | sed 's/.*_//' | sort -V | tail -n 1)
    # Packed relocations need a loader that knows them, whatever functions the program calls.
    ! readelf -V "$program" | grep -q GLIBC_ABI_DT_RELR || libc=$(printf '%s\n' "$libc" 2.36 | sort -V | tail -n 1)
    readelf -d "$program" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' | while read -r library; do
        case $library in
        libc.so.6 | libm.so.6 | ld-linux-*) echo "libc6 (>= $libc)" ;;
        libcrypto.so.3 | libssl.so.3) echo "libssl3" ;;
        libgcc_s.so.1) echo "libgcc-s1" ;;
        libgpiod.so.2) echo "libgpiod2" ;;
        libgpiod.so.3) echo "libgpiod3" ;;
        libmosquitto.so.1) echo "libmosquitto1 (>= 2.0.11)" ;;
        libsqlite3.so.0) echo "libsqlite3-0 (>= 3.40)" ;;
        libstdc++.so.6) echo "libstdc++6 (>= 12)" ;;
        libz.so.1) echo "zlib1g" ;;
        *) echo "unknown: $library" ;;
        esac
    done | sort -u
}
libraries=$(dependencies)
case $libraries in
*unknown*) fail "no package is known for $(echo "$libraries" | sed -n 's/^unknown: //p')" ;;
esac

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
trap 'exit 1' HUP INT TERM
chmod 755 "$stage"

# add SOURCE TARGET [MODE]
add() {
    install -D -m "${3:-644}" "$1" "$stage/$2"
}
add "$program" usr/bin/covey 755
add "$plugin" usr/lib/covey/stamps.so
add Deploy/install-stamps usr/lib/covey/install-stamps 755
Deploy/install-adapters.sh "$stage/usr"
add Deploy/covey.service usr/lib/systemd/system/covey.service
add Deploy/covey-outputs.service usr/lib/systemd/system/covey-outputs.service
add Deploy/covey-setup.service usr/lib/systemd/system/covey-setup.service
add Deploy/covey-setup.path usr/lib/systemd/system/covey-setup.path
add Deploy/covey-backup.service usr/lib/systemd/system/covey-backup.service
add Deploy/covey-backup.timer usr/lib/systemd/system/covey-backup.timer
add Deploy/covey.sysusers usr/lib/sysusers.d/covey.conf
add Deploy/covey.tmpfiles usr/lib/tmpfiles.d/covey.conf
add Deploy/covey.sysctl usr/lib/sysctl.d/10-covey.conf
add Deploy/60-covey-gpio.rules usr/lib/udev/rules.d/60-covey-gpio.rules
add Deploy/60-covey-sms.rules usr/share/polkit-1/rules.d/60-covey-sms.rules
add Config/covey.toml usr/share/covey/covey.toml
Deploy/install-manual.sh "$stage/usr/share/doc/covey"
add Deploy/debian/copyright usr/share/doc/covey/copyright
cat >"$stage/usr/share/doc/covey/changelog" <<TEXT
covey ($version) stable; urgency=medium

  * CHANGELOG.md in this folder lists the changes.

 -- $maintainer  $(LC_ALL=C date -u -R -d "@$SOURCE_DATE_EPOCH")
TEXT

mkdir -p "$stage/usr/share/bash-completion/completions" "$stage/usr/share/zsh/vendor-completions" \
    "$stage/usr/share/fish/vendor_completions.d" "$stage/usr/share/man/man1" "$stage/usr/share/man/man5" "$stage/DEBIAN"
# bash reads this file and does not run it, so it needs no interpreter.
"$native" --generate-completion-script bash | sed '1{/^#!/d}' >"$stage/usr/share/bash-completion/completions/covey"
"$native" --generate-completion-script zsh >"$stage/usr/share/zsh/vendor-completions/_covey"
"$native" --generate-completion-script fish >"$stage/usr/share/fish/vendor_completions.d/covey.fish"
"$native" --experimental-dump-help |
    python3 "$here/manpages.py" "$stage/usr/share/man/man1" "$number" "$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y-%m-%d)"
"$native" reference man >"$stage/usr/share/man/man5/covey.toml.5"
"$native" reference schema >"$stage/usr/share/covey/covey.schema.json"
gzip -9 -n "$stage"/usr/share/man/man?/* "$stage/usr/share/doc/covey/changelog"

(cd "$stage" && find usr -type f | LC_ALL=C sort | xargs md5sum) >"$stage/DEBIAN/md5sums"
for script in preinst postinst prerm postrm; do add "$here/$script" "DEBIAN/$script" 755; done
cat >"$stage/DEBIAN/control" <<TEXT
Package: covey
Version: $version
Architecture: $architecture
Maintainer: $maintainer
Installed-Size: $(find "$stage/usr" -type f -printf '%s\n' | awk '{ size += int(($1 + 1023) / 1024) } END { print size }')
Depends: $(echo "$libraries" | sed 's/$/,/' | tr '\n' ' ')systemd | systemd-standalone-sysusers, systemd | systemd-standalone-tmpfiles
Recommends: ca-certificates, libavahi-client3, libcurl4, libgpiod3 | libgpiod2, libpq5, libqrencode4, tzdata
Suggests: avahi-daemon, bluez, keepalived, librdkafka1, modemmanager, mosquitto, polkitd, python3, python3-venv, snmp
Section: net
Priority: optional
Description: sensor gateway that stores readings before it uploads them
 Covey reads sensors over MQTT and GPIO, stores every reading on its own disk
 before acknowledging it, and uploads it, across failures of power, brokers
 and links. Several gateways copy readings and upload for each other.
 .
 Removing the package keeps the readings in /var/lib/covey. Purging it deletes
 them, also those that are not uploaded yet.
TEXT

package=$folder/covey_${version}_$architecture.deb
find "$stage" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
dpkg-deb --root-owner-group -Zxz --build "$stage" "$package" >&2
echo "$package"
