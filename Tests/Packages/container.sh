#!/bin/sh
# Builds the image of Deploy/Containerfile, stores a reading in a container, and finds it in the volume after a stop.
#
#   container.sh PACKAGE CACHE-FOLDER
#
# Needs root, podman and buildah, but no registry and no running engine: a tree of Debian 13 stands in for the base image, and the
# containers run in a chroot. The machine's own images are not touched.
set -eu

usage="usage: container.sh PACKAGE CACHE-FOLDER"
package=$(realpath "${1:?$usage}")
here=$(cd "$(dirname "$0")" && pwd -P)
containerfile=$here/../../Deploy/Containerfile
tree=$("$here/debian-tree.sh" "${2:?$usage}" trixie)
work=$(mktemp -d)
chmod 755 "$work"
gateway=
trap '[ -z "$gateway" ] || { kill "$gateway" && wait; } || :; rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM

fail() {
    echo "container.sh: $*" >&2
    exit 1
}

export CONTAINERS_STORAGE_CONF="$work/storage.conf" BUILDAH_ISOLATION=chroot
printf '[storage]\ndriver = "vfs"\ngraphroot = "%s/images"\nrunroot = "%s/state"\n' "$work" "$work" >"$CONTAINERS_STORAGE_CONF"
install -D "$package" "$work/packages/covey_0_$(dpkg --print-architecture).deb"
# Debian's image has a PATH and the package passwd, which the minimal tree lacks.
podman import --quiet --change 'ENV PATH=/usr/sbin:/usr/bin' "$tree" tree
base=$(buildah from --pull-never tree)
buildah run "$base" -- apt-get install -qq passwd >/dev/null
buildah commit --quiet --rm "$base" "$(sed -n 's/^FROM //p' "$containerfile")"
podman build --quiet --pull-never --layers=false --format docker --file "$containerfile" --tag covey "$work/packages"

mkdir "$work/etc"
install -d -o 8472 -g 8472 "$work/exchange"
cat >"$work/etc/covey.toml" <<'END'
gateway = { name = "container", clock = "always" }
storage.ring_size = "32 MiB"
device = [{ id = "tank", driver = "http", listen = "127.0.0.1:18471" }]
END

inside() {
    buildah run --volume "$work/etc:/etc/covey:ro" --volume "$work/exchange:/mnt" "$container" -- "$@"
}

start=$(podman image inspect --format '{{join .Config.Entrypoint " "}} {{join .Config.Cmd " "}}' covey)
health_check=$(podman image inspect --format '{{join (slice .HealthCheck.Test 1) " "}}' covey)
container=$(buildah from --pull-never covey)
[ "$(inside id -u)" = 8472 ] || fail "the image does not run as the user covey"
inside sh -c "echo \$\$ >/mnt/pid && exec $start" &
running=$!
inside curl --fail --silent --retry 120 --retry-delay 1 --retry-connrefused --noproxy '*' --data '{"level": 41.5}' http://127.0.0.1:18471/ ||
    echo "container.sh: the gateway did not accept the reading" >&2
gateway=$(cat "$work/exchange/pid")
inside sh -c "$health_check" || fail "the health check fails"
kill "$gateway"
gateway=
wait "$running" || fail "the gateway did not stop cleanly"

inside covey query tank --data-dir /var/lib/covey --format jsonl | grep -F '"value":41.5' || fail "the volume does not have the reading"
echo "container.sh: passed"
