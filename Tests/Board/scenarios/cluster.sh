# Three boards find each other, share the messages of a broker, and copy their readings. They lose their power in turn.
# COVEY_BOARD_CUTS: the number of cuts (default 3).

site_broker
key=$(od -An -tx1 -N32 /dev/urandom | tr -d ' \n')
starts=()
for board in "${boards[@]}"; do
    start "$board" &
    starts+=($!)
done
for process in "${starts[@]}"; do wait "$process"; done

for number in 1 2 3; do
    board=${boards[number - 1]}
    on "$board" "systemctl --quiet enable --now avahi-daemon &&
        install -m 640 -g covey /dev/null /etc/covey/cluster.key && echo $key >/etc/covey/cluster.key"
    configure "$board" "$site_devices

[cluster]
advertise = \"10.80.0.$number:8472\"
mdns      = true
key_file  = \"/etc/covey/cluster.key\""
done

# is_complete BOARD: succeeds if a board sees both others.
is_complete() {
    [ "$(on "$1" 'covey peers --json' | grep -o '"state":"alive"' | wc -l)" = 2 ]
}
everyone() {
    for board in "${boards[@]}"; do "$@" "$board" || return; done
}
eventually 60 everyone is_complete
say "three boards form a cluster"

on north 'pull up'
copied() {
    on south 'covey query door --gateway north --format csv' | grep -q ,true,
}
eventually 20 copied
say "a toggled line of one board is a reading on another"

publish meter 0.02 &
publisher=$!
for number in $(seq "${COVEY_BOARD_CUTS:-3}"); do
    cut=${boards[(number - 1) % 3]}
    sleep 5
    cut_power "$cut"
    start "$cut"
    eventually 120 everyone is_complete
    say "cut $number: the cluster is complete again"
done
touch /dev/shm/meter.end
wait "$publisher"
for board in "${boards[@]}"; do eventually 120 has_all "$board" meter; done
say "every board returns all $(wc -l </dev/shm/meter) messages"

# The card of a board is lost. A new one gets back what the others know, with one command.
cut_power north
rm /dev/shm/north.disk
start north
on north "systemctl --quiet enable --now avahi-daemon
    install -m 640 -g covey /dev/null /etc/covey/cluster.key && echo $key >/etc/covey/cluster.key
    covey restore north --cluster-key /etc/covey/cluster.key --force"
eventually 60 everyone is_complete
eventually 60 has_all north meter
on north 'pull up'
eventually 20 door_is north true
[ "$(on north 'covey query door --gateway north --format csv' | wc -l)" -gt 3 ] || fail "the readings of the lost card are missing"
say "a new card has the configuration and the readings of the lost one"
