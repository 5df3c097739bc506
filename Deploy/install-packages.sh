#!/bin/sh
# Installs those of the named Debian packages that this machine lacks. All targets of the Makefile get their packages from here.
#
#   install-packages.sh PACKAGE…
#
# If nothing is missing, it needs neither apt nor privileges nor a network. Debian starts and enables the services of a new package, and some
# of them listen on all interfaces without a login. Our tests start servers of their own, so the services stay stopped and disabled.
set -eu

# Prints a file of the package, by which it is recognized on systems without dpkg, or if it was installed from source. Headers are relative.
file_of() {
    case $1 in
    build-essential) echo /usr/bin/cc ;;
    libavahi-client-dev) echo avahi-client/client.h ;;
    libcurl4-openssl-dev) echo curl/curl.h ;;
    libgpiod-dev) echo gpiod.h ;;
    libmosquitto-dev) echo mosquitto.h ;;
    libpq-dev) echo postgresql/libpq-fe.h ;;
    libqrencode-dev) echo qrencode.h ;;
    librdkafka-dev) echo librdkafka/rdkafka.h ;;
    libsqlite3-dev) echo sqlite3.h ;;
    libssl-dev) echo openssl/ssl.h ;;
    libsystemd-dev) echo systemd/sd-bus.h ;;
    libtomlplusplus-dev) echo toml++/toml.h ;;
    mosquitto) echo /usr/sbin/mosquitto ;;
    mosquitto-dev) echo mosquitto_broker.h ;;
    openssl) echo /usr/bin/openssl ;;
    python3) echo /usr/bin/python3 ;;
    tzdata) echo /usr/share/zoneinfo/Europe/Berlin ;;
    zlib1g-dev) echo zlib.h ;;
    esac
}

has_file() {
    case $1 in
    "") return 1 ;;
    /*) [ -e "$1" ] ;;
    *) [ -e "/usr/include/$1" ] || [ -e "/usr/include/$(uname -m)-linux-gnu/$1" ] || [ -e "/usr/local/include/$1" ] ;;
    esac
}

find_missing() {
    installed=$(dpkg-query -W -f='${db:Status-Status} ${Package}\n' "$@" 2>/dev/null || :)
    for package; do
        echo "$installed" | grep -qxF "installed $package" || has_file "$(file_of "$package")" || printf ' %s' "$package"
    done
}

# Prints the links that enable a service: those of systemd, except for masks, and the start links of SysV init.
list_service_links() {
    find /etc/systemd/system /etc/systemd/user -type l ! -lname /dev/null 2>/dev/null || :
    find /etc/rc?.d -name 'S[0-9][0-9]*' -printf 'sysv:%f\n' 2>/dev/null | sed 's/^sysv:S../sysv:/' | sort -u
}

# Debian's packages treat the result as the owner's choice, so their upgrades do not enable the services either.
disable_new_services() {
    list_service_links | grep -vxFf "$work/links" | while read -r link; do
        case $link in
        sysv:*) update-rc.d "${link#sysv:}" disable >/dev/null 2>&1 || echo "cannot disable the service ${link#sysv:}" >&2 ;;
        *) rm -f "$link" ;;
        esac
    done
    [ ! -d /run/systemd/system ] || systemctl daemon-reload
}

install_as_root() {
    export PATH=/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive
    work=$(mktemp -d)
    list_service_links >"$work/links"
    trap 'disable_new_services; rm -r "$work"' EXIT
    trap 'exit 1' HUP INT TERM
    # Packages start their services through these two programs. A policy-rc.d would also prevent that, but it applies to the whole machine,
    # and would stay if this script were killed.
    ln -s "$(realpath "$0")" "$work/invoke-rc.d"
    ln -s "$(realpath "$0")" "$work/deb-systemd-invoke"
    # One repository that fails need not be the one with these packages.
    apt-get update -qq || :
    # Without Pattern-Only, apt takes an unknown name for a regular expression, and installs other packages.
    apt-get install -y -qq --no-install-recommends --no-remove -o APT::Cmd::Pattern-Only=true -o DPkg::Path="$work:$PATH" "$@" >"$work/log" ||
        { tail -n 40 "$work/log" >&2 && exit 1; }
}

fail() {
    printf 'These Debian packages are missing:%s\n%s\n' "$missing" "$1" >&2
    exit 1
}

case ${0##*/} in invoke-rc.d | deb-systemd-invoke) exit 0 ;; esac
if [ "${1:-}" = --as-root ]; then
    shift
    install_as_root "$@"
    exit
fi

missing=$(find_missing "$@")
[ -n "$missing" ] || exit 0
command -v apt-get >/dev/null || fail "This system has no apt. Install its packages with the same contents, and run make again."
sudo=
if [ "$(id -u)" != 0 ]; then
    sudo=$(command -v sudo) || fail "There is no sudo. Run this as root, and then make again: $(realpath "$0")$missing"
fi
echo "installing$missing"
# shellcheck disable=SC2086 # Each name is a word.
$sudo "$0" --as-root $missing || fail "Their installation has failed. To repeat it, run this as root: $(realpath "$0")$missing"
