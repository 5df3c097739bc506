# shellcheck shell=bash
# An installer changes the time zone, leaves a mistake in covey.toml, and drives away.

# prints COMMAND TEXT
prints() {
    [[ $(on north "$1 2>&1" || true) == *"$2"* ]]
}

start north
on north 'timedatectl set-timezone Europe/Berlin'
eventually 10 prints 'journalctl -u covey' "new time zone is in use"

on north 'echo "hodl = 1" >>/etc/covey/covey.toml && sync'
! typed north 'systemctl restart covey' || fail "the restart hides the mistake"
eventually 10 prints 'covey status --json' configuration-refused

cut_power north
start north
eventually 10 prints 'covey status --json' configuration-refused
on north 'pull up'
eventually 20 door_is north true

on north 'sed -i /hodl/d /etc/covey/covey.toml && systemctl reload covey'
eventually 10 on north '! covey status --json | grep -q configuration-refused'
