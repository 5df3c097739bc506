#!/usr/bin/env bash
# Installs a package with apt in new trees of Debian, and uses it as an owner would: edits the configuration, upgrades,
# returns to the old version, removes and purges. Then it does so again in the booted tree, for the service.
#
#   test.sh PACKAGE CACHE-FOLDER [SUITE…]        (default: bookworm trixie)
#
# Needs from Debian: mmdebstrap debian-archive-keyring systemd-container apt-utils gnupg, and root (through sudo).
# Nothing is installed on the machine.
set -euo pipefail

usage="usage: test.sh PACKAGE CACHE-FOLDER [SUITE…]"
package=$(realpath "${1:?$usage}")
cache=${2:?$usage}
shift 2
[ $# -gt 0 ] || set -- bookworm trixie
here=$(cd "$(dirname "$0")" && pwd -P)
[ "$(id -u)" = 0 ] || exec sudo "$here/test.sh" "$package" "$cache" "$@"

# Mounts and processes of the test end with it.
if [ -z "${COVEY_TEST_NAMESPACE:-}" ]; then
    exec env COVEY_TEST_NAMESPACE=1 unshare --mount --pid --fork --kill-child --mount-proc "$here/test.sh" "$package" "$cache" "$@"
fi

mkdir -p "$cache"
cache=$(cd "$cache" && pwd -P)
work=$(mktemp -d "$cache/test.XXXXXX")
. "$here/tree.sh"
trap 'remove_tree; rm -rf --one-file-system "$work"' EXIT
trap 'exit 1' HUP INT TERM

# other_version VERSION [PROGRAM]: the same package with another version, default configuration and program.
other_version() {
    rm -rf "$work/other"
    dpkg-deb --raw-extract "$package" "$work/other"
    sed -i "s/^Version: .*/Version: $1/" "$work/other/DEBIAN/control"
    echo "# Default of $1" >>"$work/other/usr/share/covey/covey.toml"
    rm "$work/other/DEBIAN/md5sums"
    [ $# = 1 ] || cp "$2" "$work/other/usr/bin/covey"
    dpkg-deb --root-owner-group -Znone --build "$work/other" "$root/packages/covey_$1.deb" >/dev/null
}

# Makes an apt repository of the tree's packages, signed with a new key, and adds it to the tree.
publish() {
    local home=$work/gnupg list=/etc/apt/sources.list.d/test.list
    mkdir -p -m 700 "$home"
    expect "a key signs the repository" env GNUPGHOME="$home" sh -c '[ -e "$GNUPGHOME/trustdb.gpg" ] ||
        gpg --batch --passphrase "" --quick-gen-key test@example.org default default never
        "$1" "$2" test@example.org' sh "$here/../../Deploy/debian/repository.sh" "$root/packages"
    echo 'deb [signed-by=/packages/covey.asc] file:/packages ./' >"$root$list"
    expect "apt accepts its signature" inside apt-get update --error-on=any -o "Dir::Etc::SourceList=$list" \
        -o Dir::Etc::SourceParts=- -o APT::Get::List-Cleanup=false
}

# Does what the unit does: the user, its groups, the folder of the socket. The gateway has a network of its own.
start_gateway() {
    inside install -d -o covey -g covey -m 750 /run/covey
    unshare --net chroot "$root" setpriv --reuid covey --regid covey --init-groups \
        /usr/bin/covey run --config /etc/covey/covey.toml >"$work/log" 2>&1 &
    gateway=$!
    local tries=0
    until inside covey latest 2>/dev/null | grep -q tide; do
        tries=$((tries + 1))
        if [ "$tries" -ge 300 ] || ! kill -0 "$gateway" 2>/dev/null; then
            cat "$work/log" >&2
            fail "$suite: the gateway shows no reading"
        fi
        sleep 0.2
    done
}

stop_gateway() {
    kill -TERM "$gateway"
    wait "$gateway" || { cat "$work/log" >&2; fail "$suite: the gateway ended with an error"; }
    inside rm -r /run/covey
}

stored() {
    inside covey query tide --data-dir /var/lib/covey --format jsonl | wc -l
}

test_suite() {
    local suite=$1 version configuration=$root/etc/covey/covey.toml
    version=$(dpkg-deb --field "$package" Version)
    unpack_tree "$suite" "$package"
    find "$root" -xdev -path "$root/packages" -prune -o -name '*covey*' -print >"$work/before"
    [ ! -s "$work/before" ] || fail "$suite: the tree has files of covey already"

    expect_output "apt installs it, and says what is next" "covey: then: sudo systemctl enable --now covey" \
        inside apt install --yes /packages/covey.deb
    expect "all files are there" inside dpkg --verify covey
    expect "the user may use GPIO chips" inside sh -c 'id -nG covey | grep -qw gpio'
    expect "the manual has a page for each command" inside sh -c 'for command in $(covey --help | sed -n "s/^  \([a-z]*\)  .*/\1/p" |
        grep -vx help); do test -f "/usr/share/man/man1/covey-$command.1.gz" || { echo "$command"; exit 1; }; done'
    expect "the service's user may read the configuration, and it has no faults" \
        inside setpriv --reuid covey --regid covey --init-groups covey check /etc/covey/covey.toml
    [ "$(stat -c '%a %U' "$configuration")" = "640 root" ] || fail "$suite: the configuration has other rights"

    cat >"$configuration" <<'TOML'
# Edited by the owner.
[storage]
ring_size = "32 MiB"
commit_window = "100 ms"
[[device]]
id = "tide"
driver = "simulated"
interval = "100 ms"
TOML
    cp "$configuration" "$work/edited"
    start_gateway
    expect "the gateway runs" inside covey status
    stop_gateway
    local before after
    before=$(stored)
    [ "$before" -gt 0 ] || fail "$suite: no reading is stored"

    other_version 99.0
    publish
    expect "apt upgrades it from a signed repository, without a question" inside apt upgrade --yes
    [ "$(inside dpkg-query -W -f='${Version}' covey)" = 99.0 ] || fail "$suite: the old version is still installed"
    cmp "$configuration" "$work/edited" || fail "$suite: the upgrade changed the configuration"
    cmp "$configuration.dpkg-$version" "$work/edited" || fail "$suite: the upgrade kept no copy of the configuration"
    start_gateway
    stop_gateway

    echo 'key_of_the_new_version = true' >>"$configuration"
    expect_output "apt returns to the old version, and names the key that it refuses" key_of_the_new_version \
        inside apt install --yes --allow-downgrades "covey=$version"
    cmp "$configuration.dpkg-$version" "$work/edited" || fail "$suite: the copy of the old version's configuration is lost"
    cp "$work/edited" "$configuration"
    start_gateway
    stop_gateway
    after=$(stored)
    [ "$after" -gt "$before" ] || fail "$suite: $before readings were stored, and $after after the return"

    expect "apt removes it" inside apt remove --yes covey
    [ ! -e "$root/usr/bin/covey" ] || fail "$suite: the program is still there"
    [ -f "$configuration" ] && [ -f "$root/var/lib/covey/ring" ] || fail "$suite: the removal deleted the owner's files"
    expect "apt installs it again" inside apt install --yes /packages/covey.deb
    [ "$(stored)" = "$after" ] || fail "$suite: readings are missing after the new installation"

    expect "apt purges it" inside apt purge --yes covey
    find "$root" -xdev -path "$root/packages" -prune -o -name '*covey*' -print >"$work/left"
    [ ! -s "$work/left" ] || fail "$suite: apt purge left $(tr '\n' ' ' <"$work/left")"
    expect "the user is still there" inside id covey
    test_purge

    other_version 98.0 "$root/bin/false"
    boot_tree
    remove_tree
}

# Runs the purge alone, with readings on another disk.
test_purge() {
    local data=$root/var/lib/covey
    dpkg-deb --ctrl-tarfile "$package" | tar -x -C "$root/packages" ./postrm
    mount -t tmpfs tmpfs "$root/mnt"
    touch "$root/mnt/file"
    ln -s /mnt "$data"
    expect "a purge accepts a link to another disk" inside /packages/postrm purge
    [ ! -L "$data" ] && [ -e "$root/mnt/file" ] || fail "$suite: the purge did not delete just the link"
    mkdir -p "$data/archive"
    mount --move "$root/mnt" "$data/archive"
    ! inside /packages/postrm purge 2>"$work/output" || fail "$suite: the purge does not report a disk below the folder"
    [ -e "$data/archive/file" ] || fail "$suite: the purge emptied a disk below the folder"
    umount "$data/archive"
    expect "a purge can be repeated without the disk that prevented it" inside /packages/postrm purge
    [ ! -e "$data" ] || fail "$suite: the purge left the folder"
    local keepalived=$root/etc/keepalived/keepalived.conf
    mkdir -p "$root/etc/keepalived"
    echo "# The owner's" >"$keepalived"
    expect "a purge accepts another set-up of keepalived" inside /packages/postrm purge
    [ -e "$keepalived" ] || fail "$suite: the purge deleted the owner's keepalived.conf"
    echo "# Written by covey init --address, which replaces it." >"$keepalived"
    expect "a purge accepts the set-up of a site" inside /packages/postrm purge
    [ ! -e "$keepalived" ] || fail "$suite: the purged board could still take the site's address"
    local broker=$root/etc/mosquitto
    mkdir -p "$broker/conf.d"
    echo "listener 1883" >"$broker/conf.d/covey-site.conf"
    printf 'sensor2:hash\ngrafana:hash\n' >"$broker/covey-site.passwd"
    expect "a purge accepts a broker with the owner's users" inside /packages/postrm purge
    [ -e "$broker/conf.d/covey-site.conf" ] || fail "$suite: the purge locked out the owner's users"
    sed -i /grafana/d "$broker/covey-site.passwd"
    expect "a purge accepts the broker of a site" inside /packages/postrm purge
    [ ! -e "$broker/conf.d/covey-site.conf" ] || fail "$suite: the purge left the broker open"
}

# Runs service.sh in the tree, with systemd as its first process and without a network.
boot_tree() {
    expect "apt installs systemd" inside apt install --yes systemd-sysv dbus
    cp "$here/service.sh" "$root/packages"
    cat >"$root/etc/systemd/system/service-test.service" <<'UNIT'
[Unit]
After=multi-user.target
[Service]
Type=oneshot
ExecStart=/packages/service.sh
ExecStopPost=systemctl poweroff --no-block
StandardOutput=file:/packages/result
StandardError=inherit
[Install]
WantedBy=multi-user.target
UNIT
    inside systemctl --quiet enable service-test
    umount --recursive "$root/dev" "$root/proc" "$root/var/cache/apt/archives"
    # Debian 13's systemd needs the second version of cgroups, also if this machine has the first.
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 timeout 600 systemd-nspawn --quiet --directory="$root" --boot --private-network \
        --register=no --keep-unit >"$work/output" 2>&1 </dev/null || { cat "$work/output" >&2; fail "$suite: the tree does not boot"; }
    sed '/^complete$/d' "$root/packages/result" | sed "s/^/$suite: /"
    [ "$(tail -n 1 "$root/packages/result")" = complete ] || fail "$suite: the service's test ended early"
}

for suite in "$@"; do test_suite "$suite"; done
