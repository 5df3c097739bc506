# shellcheck shell=bash disable=SC2154,SC1091
# A site of two with a thermostat and no optional key. The heater stays on for longer than its timer through a new package, a failover and a restart
# of the router, and goes off once both gateways are gone. It takes 25 minutes, as the timer is real. boards.sh defines the variables and functions.

. "$here/sites.sh"
boards=(north south)

has_switched() {
    [ "$(sed -n 's/.* heater //p' "$folder/devices" | xargs)" = "$1" ]
}
is_timed() {
    on "$1" 'covey relays' | grep -q 'heater .* on  *on  *10 min'
}
stays_on() {
    eventually 30 is_held
    eventually 30 is_timed "$1"
    has_switched ON || fail "the heater has switched during $2"
    say "the heater has stayed on through $2"
}

start north
cp "$covey" /dev/shm/north/covey.deb
on north 'cp covey.deb /root && clock_synchronized'
typed north 'apt install --yes ./covey.deb mosquitto keepalived' | sed -n 1p
answered north 'covey init' y '' '' '' '' n >"$folder/init"
on north "cat >/root/entries <<'TOML'

[[device]]
id       = \"heater\"
driver   = \"mqtt\"
topic    = \"tele/heater/SENSOR\"
decoder  = \"tasmota\"
commands = \"tasmota\"

[[control]]
name      = \"heating\"
device    = \"heater\"
series    = \"greenhouse/AM2301.Temperature\"
on_below  = 16
off_above = 18
TOML"
typed north 'EDITOR="cat /root/entries >>" covey edit'
echo 10 >/dev/shm/temperature
address=10.80.0.1 set_sensor sensor "$(on north 'covey site password sensor')"
"$COVEY_LAB_PYTHON" "$here/tasmota.py" >"$folder/devices" &
eventually 10 has_switched ON
began=$SECONDS

new_board south
on south clock_synchronized
answered north 'covey invite' "$address" >"$folder/invite"
typed south "$(grep -o 'covey init --join .*' "$folder/invite")"
set_sensor sensor "$(on north 'covey site password sensor')"
stays_on south "the beginning of the site"

on north 'systemctl is-active covey-backup.timer && systemctl start covey-backup && ls /var/backups/covey/north.tar.gz'
on north "printf '\n[gateway]\nbackup_dir = \"/mnt\"\n' >/root/unmounted.toml && covey backup --nightly --config /root/unmounted.toml 2>&1 | grep 'not mounted'"
eventually 10 has_condition north backup-failed
on north 'systemctl start covey-backup && ! test -e /var/lib/covey/backup-failure'

for board in "${boards[@]}"; do typed "$board" 'apt install --yes --reinstall ./covey.deb' | sed -n 1p; done
stays_on north "a new package"

holder=$(holders)
survivor=north
[ "$holder" = south ] || survivor=south
cut_power "$holder"
stays_on "$survivor" "a failover"
as_sensor mosquitto_pub -q 1 -t cmnd/heater/POWER -m OFF
eventually 10 has_condition "$survivor" clients-refused
stays_on "$survivor" "a sensor's command"
start "$holder"
on "$holder" clock_synchronized

for board in "${boards[@]}"; do ip link set "$board" nomaster; done
sleep 120
for board in "${boards[@]}"; do ip link set "$board" master boards; done
stays_on north "a restart of the router"
sleep $((began + 660 > SECONDS ? began + 660 - SECONDS : 30))
stays_on north "more than ten minutes"

for board in "${boards[@]}"; do cut_power "$board"; done
began=$SECONDS
eventually 61 has_switched 'ON OFF'
say "the heater has gone off $((SECONDS - began)) s after the last gateway"
