# shellcheck shell=bash disable=SC2154,SC1091
# The subscriber of an MQTT upload is away while the holder of the virtual IP reboots, and misses nothing. Then the site reads 4,096 sensors,
# each with its own connection. boards.sh defines the variables and functions.

. "$here/sites.sh"

new_site '
[[upload]]
name  = "plant"
sink  = "mqtt"
topic = "plant/batches"'
eventually 20 is_held
operator=$(on north 'covey site password operator')

subscribe() {
    mosquitto_sub -h "$address" -u operator -P "$operator" -c -i plant -q 1 -t plant/batches >>"$folder/batches" &
    subscriber=$!
}
# Prints the meter's numbers that the subscriber has.
received() {
    grep -o '"device":"site-meter","metric":"Counter.C1"[^}]*' "$folder/batches" | sed 's/.*"value":\([0-9]*\).*/\1/' | sort -u
}
lacks_nothing() {
    [ -z "$(cut -d ' ' -f 1 /dev/shm/meter.times | sort | comm -23 - <(received))" ]
}

subscribe
start_sensor 0.2
sends 25
eventually 10 test -s "$folder/batches"
kill "$subscriber"
sends 100
holder=$(holders)
all_are_well
typed "$holder" 'covey uploads'
on "$holder" 'systemctl --no-block poweroff' || true
eventually 30 is_held "$holder"
while is_running "$holder"; do sleep 0.2; done
start "$holder"
subscribe
sends 25
stop_sensor
eventually 20 lacks_nothing
say "the subscriber has all $(wc -l </dev/shm/meter.times) acknowledged messages"

all_are_well
holder=$(holders)
# The meter is one of the 4,096.
python3 -B "$here/crowd.py" "$address" "$(on north 'covey site password sensor')" 4095
say "4,095 further sensors have sent their first message"
has_crowd() {
    [ "$(grep -o '"site-crowd[0-9]*"' "$folder/batches" | sort -u | wc -l)" = 4095 ]
}
eventually 60 has_crowd
say "the subscriber has all of them"
[ "$(on north 'covey latest "site-*" --format csv' | sed 1d | cut -d , -f 3 | sort -u | wc -l)" = 4096 ] || fail "covey latest lacks devices"
[ "$(holders)" = "$holder" ] || fail "the burst has moved the virtual IP"
on north 'grep -qx 16384 /proc/sys/net/ipv4/neigh/default/gc_thresh3'
all_are_well
