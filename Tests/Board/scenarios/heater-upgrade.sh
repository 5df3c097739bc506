# shellcheck shell=bash disable=SC2154,SC1091
# A site of two with an active alarm and a running heater is upgraded by the steps of Documentation/Operation/Upgrading.md. No acknowledged message is
# lost, the heater stays on, and both rules go on. COVEY_BOARD_LATER: the package of the later version. That of the earlier one is given to run.sh.

. "$here/sites.sh"
boards=(north south)

set_temperature() {
    echo "$1" >/dev/shm/temperature.new
    mv /dev/shm/temperature.new /dev/shm/temperature
}
has_switched() {
    [ "$(sed -n 's/.* heater //p' "$folder/devices" | xargs)" = "$1" ]
}
# is_told COUNT TEXT: the repetitions of a message have its id, and count once.
is_told() {
    [ "$({ grep "$2" "$folder/receiver" || true; } | sort -u | wc -l)" = "$1" ]
}
# is_ready BOARD: warnings do not count, as the alarm is active.
is_ready() {
    on "$1" 'covey status --json || true' | grep '"health":"ok"' | grep -v site-setup-needed >/dev/null
}

python3 "$here/receiver.py" >"$folder/receiver" &
for board in "${boards[@]}"; do
    new_board "$board"
    on "$board" clock_synchronized
done
on north "cat >/root/site.toml <<'TOML'
[site]
name    = \"farm\"
address = \"$address\"

[[device]]
id      = \"site-meter\"
driver  = \"mqtt\"
topic   = \"tele/meter/SENSOR\"
decoder = \"tasmota\"

[[device]]
id      = \"greenhouse\"
driver  = \"mqtt\"
topic   = \"tele/greenhouse/SENSOR\"
decoder = \"tasmota\"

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

[[alarm]]
name   = \"frost\"
series = \"greenhouse/AM2301.Temperature\"
below  = 2

[[notify]]
name = \"phone\"
url  = \"http://10.80.0.254:8080/phone\"
TOML"
typed north 'covey init --site site.toml'
invite north south
set_sensor sensor "$(on south 'covey site password sensor')"

set_temperature 1
"$COVEY_LAB_PYTHON" "$here/tasmota.py" >"$folder/devices" &
start_sensor 0.2
eventually 10 is_told 1 'ALARM frost'
eventually 10 has_switched ON
for board in "${boards[@]}"; do eventually 30 is_ready "$board"; done
report_losses north "the start"

for board in "${boards[@]}"; do
    cp "$COVEY_BOARD_LATER" "/dev/shm/$board/later.deb"
    on "$board" 'cp later.deb /root'
    typed "$board" 'covey backup before-upgrade.tar.gz'
    typed "$board" 'apt install --yes ./later.deb' | tail -n 8
    eventually 30 is_ready "$board"
    report_losses "$board" "$board has $(on "$board" 'covey version')"
    on "$board" 'covey alarms || true' | grep frost >/dev/null || fail "$board shows no alarm"
    has_switched ON || fail "the heater has switched"
done
stop_sensor
report=$(uniq -d /dev/shm/stored)
[ -z "$report" ] || fail "messages are stored twice: $report"
is_told 1 'ALARM frost' || fail "the alarm has begun again"
is_told 0 'cleared frost\|FAULT' || fail "the upgrade was notified: $(cat "$folder/receiver")"

set_temperature 25
eventually 10 has_switched 'ON OFF'
eventually 10 is_told 1 'cleared frost'
set_temperature 1
eventually 10 has_switched 'ON OFF ON'
eventually 10 is_told 2 'ALARM frost'
say "the thermostat and the alarm work as before"
