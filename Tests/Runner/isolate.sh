#!/bin/sh
# Runs a command with a network and a /tmp of its own, so that no other job takes its ports or delays its syncs. Needs root.
#
#   isolate.sh COMMAND [ARGUMENT…]
#
# /tmp is ext4 on an image in memory, as a gateway treats tmpfs differently. All of it ends with the command's last process.
set -eu

[ "$1" = --inside ] || exec unshare --net --mount "$0" --inside "$@"
shift

ip link set lo up
# Like a board, the job has an address and a default route. They lead nowhere.
ip link add eth0 type veth peer name unplugged
ip address add 198.18.0.2/24 dev eth0
ip link set unplugged up
ip link set eth0 up
ip route add default dev eth0

mkdir -p /run/netns
mount -t tmpfs job /run/netns
mount -t tmpfs job /dev/shm
# A query for a name fails at once, instead of waiting for a server that it cannot reach.
echo 'nameserver 127.0.0.1' >/dev/shm/resolv.conf
[ ! -e /etc/resolv.conf ] || mount --bind /dev/shm/resolv.conf /etc/resolv.conf

truncate -s 8G /dev/shm/tmp.img
mkfs.ext4 -q -T largefile -N 50000 -E lazy_journal_init=1 /dev/shm/tmp.img
mkdir /dev/shm/tmp
mount -o loop,discard,noinit_itable /dev/shm/tmp.img /dev/shm/tmp
chmod 1777 /dev/shm/tmp
# The checkout and the cache may be in the machine's /tmp.
for kept in "$(pwd -P)" "${COVEY_CACHE:-}"; do
    case $kept in
    /tmp/*) [ ! -d "$kept" ] || mount --mkdir --bind "$kept" "/dev/shm$kept" ;;
    esac
done
mount --move /dev/shm/tmp /tmp
cd "$(pwd -P)"
unset TMPDIR
exec "$@"
