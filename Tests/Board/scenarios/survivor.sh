# shellcheck shell=bash disable=SC2154,SC1091
# A board with the tutorial, the README's alarm, a thermostat, an upload and a subscriber becomes a site of two, with no further edit. Then each
# board loses its cable, its card and its power while the heater runs. boards.sh defines the variables and functions.

. "$here/sites.sh"
boards=(north south)

python3 "$here/receiver.py" >"$folder/receiver" &
start north
cp "$covey" /dev/shm/north/covey.deb
on north 'cp covey.deb /root && clock_synchronized'
typed north 'apt install --yes ./covey.deb mosquitto keepalived' | sed -n 1p
answered north 'covey init' y '' '' '' '' n >"$folder/init"
on north "install -m 640 -g covey /dev/null /etc/covey/phone.token && echo secret >/etc/covey/phone.token
cat >/root/entries <<'TOML'

[[upload]]
name = \"tutorial\"
sink = \"file\"
path = \"/var/lib/covey/tutorial.jsonl\"

[[upload]]
name = \"cloud\"
sink = \"http\"
url  = \"http://10.80.0.254:8080/\"

[[alarm]]
name   = \"frost\"
series = \"greenhouse/AM2301.Temperature\"   # the sensor, and one of its values
below  = 2
silent = \"30 min\"

[[notify]]
name        = \"phone\"
url         = \"http://10.80.0.254:8080/phone\"
token_file  = \"phone.token\"
fault_delay = \"20 s\"

[[device]]
id       = \"heater\"
driver   = \"mqtt\"
topic    = [\"tele/heater/SENSOR\", \"tele/heater/LWT\"]
decoder  = \"tasmota\"
commands = \"tasmota\"

[[device]]
id       = \"lamp\"
driver   = \"mqtt\"
topic    = \"tele/lamp/SENSOR\"
decoder  = \"tasmota\"
commands = \"tasmota\"

[[control]]
name      = \"heating\"
device    = \"heater\"
series    = \"greenhouse/AM2301.Temperature\"
on_below  = 16
off_above = 18
TOML"
add_entries() {
    typed "$1" 'EDITOR="cat /root/entries >>" covey edit'
}
add_entries north
operator=$(on north 'covey site password operator')
link=$(on north 'covey web' | grep -o 'https://[^ ]*#[^ ]*')

set_temperature() {
    echo "$1" >/dev/shm/temperature.new
    mv /dev/shm/temperature.new /dev/shm/temperature
}
switchings() {
    sed -n 's/.* heater //p' "$folder/devices" | xargs
}
has_switched() {
    [ "$(switchings)" = "$1" ]
}
# is_told COUNT TEXT
is_told() {
    [ "$(grep -c "$2" "$folder/receiver")" -ge "$1" ]
}
last_sent() {
    sed -n 's/.* sent //p' "$folder/devices" | tail -n 1
}
# Prints the counter of each reading that the receiver has, once for each key.
received() {
    python3 -c 'import json, sys
batches = [batch for batch in map(json.loads, sys.stdin) if "readings" in batch]
rows = {(batch["log"], row["offset"]): row["value"] for batch in batches for row in batch["readings"] if row["metric"] == "Counter.C1"}
for value in rows.values(): print(int(value))' <"$folder/receiver"
}
history() {
    on "$1" 'covey query greenhouse/Counter.C1 --format csv' | sed 1d | cut -d , -f 5
}
# is_recorded BOARD: succeeds if the history of the board and the receiver have ten messages in a row that are sent from now on.
is_recorded() {
    local first=$(($(last_sent) + 1))
    sleep 15
    seq "$first" $((first + 9)) >/dev/shm/wanted
    [ "$(history "$1" | grep -cxFf /dev/shm/wanted)" = 10 ] && [ "$(received | grep -cxFf /dev/shm/wanted)" = 10 ]
}
# is_ready BOARD: warnings do not count, as the alarm is active.
is_ready() {
    on "$1" 'covey status --json || true' | grep '"health":"ok"' | grep -v site-setup-needed >/dev/null
}
# set_immutable BOARD 0|1: as `chattr +i`, which the boards lack. It makes each write fail, also to an open file.
set_immutable() {
    on "$1" "find /var/lib/covey \\( -type f -o -type d \\) -exec perl -e 'for (@ARGV) {
        open(my \$file, \"<\", \$_) or next;
        ioctl(\$file, 0x80086601, my \$flags = pack(\"q\", 0)) or die \"\$_: \$!\";
        ioctl(\$file, 0x40086602, \$flags = pack(\"l\", unpack(\"l\", \$flags) & ~16 | 16 * $2)) or die \"\$_: \$!\";
    }' {} +"
}
# serves HOST: succeeds if a subscriber there gets a value and switches the lamp, and the phone is signed in.
serves() {
    local login=(-h "$1" -u operator -P "$operator") wanted=ON
    [ "$(sed -n 's/.* lamp //p' "$folder/devices" | tail -n 1)" != ON ] || wanted=OFF
    mosquitto_sub "${login[@]}" -t covey/north/greenhouse/Counter.C1 -R -C 1 -W 5 >/dev/null &&
        mosquitto_rr "${login[@]}" -V 311 -t covey-set/north/lamp -e covey-result/north/lamp -m "${wanted,,}" -W 10 | grep -q '"done"' &&
        [ "$(sed -n 's/.* lamp //p' "$folder/devices" | tail -n 1)" = $wanted ] &&
        curl --silent --fail --insecure --max-time 5 --header "Authorization: Bearer ${link##*=}" "https://$1:8474/v1/latest" >/dev/null
}
frosts=0
# freezes: a frost comes and goes, and the phone gets each once.
freezes() {
    frosts=$((frosts + 1))
    set_temperature 1
    eventually 10 is_told "$frosts" 'ALARM frost'
    thaws
}
thaws() {
    set_temperature 10
    eventually 20 is_told "$frosts" 'cleared frost'
    ! is_told $((frosts + 1)) 'ALARM frost' || fail "a frost was notified twice"
    has_switched ON || fail "the heater has switched: $(switchings)"
}

set_temperature 1
address=10.80.0.1 set_sensor sensor "$(on north 'covey site password sensor')"
"$COVEY_LAB_PYTHON" "$here/tasmota.py" >"$folder/devices" &
frosts=1
eventually 10 is_told 1 'ALARM frost'
eventually 10 has_switched ON

eventually 10 serves 10.80.0.1

new_board south
on south clock_synchronized
answered north 'covey invite' "$address" | tee "$folder/invite"
typed south "$(grep -o 'covey init --join .*' "$folder/invite")"
set_sensor sensor "$(on north 'covey site password sensor')"
for board in "${boards[@]}"; do eventually 20 is_ready "$board"; done
typed north 'covey status'
typed south 'covey doctor' | tee "$folder/doctor" | grep survival
! grep -q 'as only it has them' "$folder/doctor" || fail "doctor finds an entry that could move"
thaws
say "the alarm and the heater have continued while the site began"
eventually 10 serves "$address"

# The alarm is shared, and names a notifier that is not.
on south "cat >/root/entries <<'TOML'
[[notify]]
name = \"node-red\"
url  = \"http://127.0.0.1:1880/\"
faults = false
[[alarm]]
name   = \"heat\"
series = \"greenhouse/AM2301.Temperature\"
above  = 40
notify = [\"node-red\", \"phone\"]
TOML"
add_entries south
on north 'covey site show' | grep -q '"heat"' || fail "the new alarm is not shared"
as_sensor mosquitto_pub -r -t cellar/climate -m '{"humidity": 80}'
typed south 'covey init --yes'
on north 'covey site show' | grep -q cellar/climate || fail "the new sensor is not shared"

for failure in cable card power; do
    for board in "${boards[@]}"; do
        survivor=north
        [ "$board" = south ] || survivor=south
        deaths=$(grep -c "FAULT.*gateway $board does not answer" "$folder/receiver" || true)
        say "$board loses its $failure, while $(holders) has the address"
        case $failure in
        cable) ip link set "$board" nomaster ;;
        card) set_immutable "$board" 1 ;;
        power) cut_power "$board" ;;
        esac
        eventually 10 is_recorded "$survivor"
        freezes
        eventually 10 serves "$address"
        [ "$failure" = card ] || eventually 10 is_told $((deaths + 1)) "FAULT.*gateway $board does not answer"
        case $failure in
        cable) ip link set "$board" master boards ;;
        card) set_immutable "$board" 0 ;;
        power) start "$board" && on "$board" clock_synchronized ;;
        esac
        eventually 20 is_held
        eventually 10 is_recorded "$board"
        has_switched ON || fail "the heater has switched: $(switchings)"
    done
done

set_temperature 25
eventually 10 has_switched 'ON OFF'
last=$(($(last_sent) - 10))
lacking() {
    seq "$last" | grep -cvxFf <("$@") || true
}
say "of $last messages, the receiver lacks $(lacking received), north $(lacking history north), and south $(lacking history south)"
say "the receiver has $(received | sort | uniq -d | wc -l) under two keys"
