# shellcheck shell=bash disable=SC2154
# Of three boards only north is left. It heats during a frost, tells of that and of both deaths, and ends the heating with its minimum
# time. Then the sensor of its thermostat stops. boards.sh defines the variables and functions.

site_broker
python3 "$here/receiver.py" >"$folder/phone" &
key=$(od -An -tx1 -N32 /dev/urandom | tr -d ' \n')
minimum_on=20

common="$site_devices

[site]
name = \"farm\"

[[notify]]
name        = \"phone\"
url         = \"http://10.80.0.254:8080/\"
fault_delay = \"5 s\"

[[alarm]]
name          = \"frost\"
series        = \"site-air/DS18B20.Temperature\"
below         = 2
command       = [\"heater\", \"on\"]
clear_command = [\"heater\", \"off\"]"

declare -A own=([south]='' [east]='' [north]="
[[device]]
id     = \"heater\"
driver = \"gpio\"
line   = 1
mode   = \"output\"
min_on = \"$minimum_on s\"

[[device]]
id     = \"boiler\"
driver = \"gpio\"
line   = 2
mode   = \"output\"

[[control]]
name      = \"water\"
device    = \"boiler\"
series    = \"site-tank/DS18B20.Temperature\"
on_below  = 50
off_above = 60
max_age   = \"15 s\"")

for number in 1 2 3; do
    board=${boards[number - 1]}
    start "$board"
    on "$board" "install -m 640 -g covey /dev/null /etc/covey/cluster.key && echo $key >/etc/covey/cluster.key"
    configure "$board" "$common
${own[$board]}

[cluster]
advertise = \"10.80.0.$number:8472\"
seeds     = [\"10.80.0.1:8472\"]
key_file  = \"/etc/covey/cluster.key\""
done

is_complete() {
    [ "$(on north 'covey peers --json' | grep -o '"state":"alive"' | wc -l)" = 2 ]
}
# line_is NUMBER 0|1
line_is() {
    [ "$(on north "level $1")" = "$2" ]
}
# leads_to SENSOR TEMPERATURE LINE 0|1: sends a temperature, and succeeds if the line has that level.
leads_to() {
    mosquitto_pub -h 10.80.0.254 -q 1 -t "tele/$1/SENSOR" -m "{\"DS18B20\":{\"Temperature\":$2}}"
    line_is "$3" "$4"
}
is_told() {
    grep -q "$1" "$folder/phone"
}

eventually 60 is_complete
cut_power south
cut_power east
eventually 30 leads_to air 1 1 1
began=$SECONDS
leads_to air 5 1 1 || fail "the heater is off within its minimum time"
eventually 30 line_is 1 0
say "the heater was on for $((SECONDS - began)) s, with a minimum time of $minimum_on s"
for text in 'ALARM frost' 'cleared frost' 'gateway south does not answer' 'gateway east does not answer'; do
    eventually 30 is_told "$text"
done
say "the phone knows of the frost and of both deaths"

eventually 30 leads_to tank 40 2 1
# The control may have waited too long for its first reading.
is_settled() {
    leads_to tank 40 2 1 && [ "$(grep -c 'control-unable water.*FAULT' "$folder/phone")" = "$(grep -c 'control-unable water.*ended' "$folder/phone")" ]
}
eventually 30 is_settled
earlier=$(wc -l <"$folder/phone")
is_reported() {
    tail -n "+$((earlier + 1))" "$folder/phone" | grep -q 'FAULT.*stops control water'
}
eventually 30 line_is 2 0
eventually 30 is_reported
say "without its sensor the thermostat is off, and the phone knows"
