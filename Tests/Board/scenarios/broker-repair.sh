# shellcheck shell=bash disable=SC2154,SC1091,SC2034
# A single board boots with files of mosquitto that a power cut has filled with zeros, becomes a site during a frost, and boots
# before its router. boards.sh defines the variables and functions.

. "$here/sites.sh"

new_board north
on north "cat >>/etc/covey/covey.toml <<'TOML'
[[broker]]
name = \"local\"
url  = \"mqtt://127.0.0.1:1883\"

[[device]]
id      = \"site-{device}\"
driver  = \"mqtt\"
topic   = \"tele/{device}/SENSOR\"
decoder = \"tasmota\"

[[notify]]
name = \"phone\"
url  = \"http://10.80.0.254:8080/\"

[[alarm]]
name   = \"frost\"
series = \"site-air/DS18B20.Temperature\"
below  = 2
TOML"
python3 "$here/receiver.py" >"$folder/phone" &
typed north 'covey init --open-broker --yes --wait 1' | sed -n 1p
address=10.80.0.1
set_sensor sensor "$(on north 'covey site password sensor')"
start_sensor 0.5
report_losses north "the start"

# with_zeros FILE [COUNT]
with_zeros() {
    on north "systemctl stop mosquitto && head -c 4096 /dev/zero | dd of=$1 conv=notrunc status=none && sync"
    cut_power north
    start north
    report_losses north "zeros in $1" "${2:-0}"
}
with_zeros /var/lib/mosquitto/mosquitto.db "$(sent_within "$commit_window" "$session_window")"
has_condition north broker-repaired || fail "the lost database is not reported"
has_condition north messages-lost || fail "the lost session is not reported"
{ typed north 'covey status' || true; } | sed -n 1,4p
# mosquitto has saved its queue at the stop, and the repair keeps the session.
with_zeros /etc/mosquitto/covey-sensors.passwd

typed north 'covey site password sensor --renew' | sed 's/^[a-z0-9]\{24\}$/(the password)/'
sends 3
set_sensor sensor2 "$(on north 'covey site password sensor 2>/dev/null')"
sends 3
typed north 'covey site password sensor --end-old'
report_losses north "the new password"

air() {
    as_sensor mosquitto_pub -q 1 -t tele/air/SENSOR -m "{\"DS18B20\":{\"Temperature\":$1},\"TempUnit\":\"C\"}"
}
air -3
eventually 10 grep -q 'ALARM frost' "$folder/phone"
on north "printf '[site]\nname = \"farm\"\naddress = \"10.80.0.50\"\n' >/root/site.toml"
typed north 'covey init --site site.toml'
address=10.80.0.50
set_sensor sensor2 "$(on north 'covey site password sensor 2>/dev/null')"
air -4
report_losses north "the beginning of a site"
grep -o '"text":"[^"]*"' "$folder/phone"
! grep -q 'cleared frost' "$folder/phone" || fail "the alarm was cleared during the frost"

on north "printf '[Unit]\nBefore=network-online.target\n[Service]\nType=oneshot\nExecStart=sleep 120\n[Install]\nWantedBy=network-online.target\n' \
    >/etc/systemd/system/late-router.service && systemctl --quiet enable late-router && sync"
cut_power north
start north
# started UNIT: prints the seconds from the boot to its start.
started() {
    echo $(($(on north "systemctl show --value -p ActiveEnterTimestampMonotonic $1") / 1000000))
}
say "the gateway has started after $(started covey) s, and the network after $(started network-online.target) s"
[ "$(started covey)" -lt "$(started network-online.target)" ] || fail "the gateway has waited for the router"
report_losses north "the late router" "$(sent_within "$commit_window")"
stop_sensor
