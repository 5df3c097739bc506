# shellcheck shell=bash disable=SC2154,SC1091
# Each gateway of a site is killed every 20 s for five minutes, during a frost. Then all cards are destroyed, and the site is rebuilt from
# one backup. boards.sh defines the variables and functions.

. "$here/sites.sh"

python3 "$here/receiver.py" >"$folder/phone" &
new_site '
[[notify]]
name = "phone"
url  = "http://10.80.0.254:8080/"

[[alarm]]
name   = "frost"
series = "site-air/DS18B20.Temperature"
below  = 2'
start_sensor 0.5

air() {
    as_sensor mosquitto_pub -q 1 -t tele/air/SENSOR -m "{\"DS18B20\":{\"Temperature\":$1},\"TempUnit\":\"C\"}"
}
# is_told TEXT
is_told() {
    grep -q "$1" "$folder/phone"
}
eventually 10 air 8
all_are_well
for round in {1..15}; do
    for board in "${boards[@]}"; do on "$board" 'systemctl kill --kill-whom=main --signal KILL covey' & done
    sleep 10
    [ "$round" -lt 8 ] || air -3 || true
    sleep 10
done
is_told 'ALARM frost' || fail "the frost was not notified during the crashes"
is_told 'has crashed' || fail "the crashes were not notified"
grep -o '"text":"[^"]*"' "$folder/phone"
report_losses north "45 crashes"
for board in "${boards[@]}"; do on "$board" 'systemctl restart covey'; done
eventually 10 air 8
eventually 30 is_told 'cleared frost'

link=$(on north 'covey web --json' | python3 -c 'import json, sys; print(json.load(sys.stdin)["link"])')
[[ $link == *"$address"* ]] || fail "the phone does not use the site's address"
eventually 10 python3 "$here/browser.py" "$link" site-meter
typed north 'covey backup farm.tar.gz && ls -l farm.tar.gz && cp farm.tar.gz /run/host'
typed south 'covey backup --no-readings south.tar.gz && cp south.tar.gz /run/host'
cp /dev/shm/north/farm.tar.gz /dev/shm/south/south.tar.gz /dev/shm
stop_sensor
for board in "${boards[@]}"; do cut_power "$board"; done

# restore BOARD FILE
restore() {
    new_board "$1"
    cp "/dev/shm/$2" "/dev/shm/$1/"
    on "$1" "cp $2 /root"
    typed "$1" "covey restore --force --from $2"
}
: >"$folder/phone"
restore north farm.tar.gz
# The sensor has sent some more after the backup.
has_nearly_all north 40 || fail "$missing readings are not restored"
say "$(wc -l </dev/shm/stored) readings are restored; $missing were sent after the backup"
restore south south.tar.gz
new_board east
invite south east
all_are_well
typed south 'covey peers'
! is_told 'ALARM frost' || fail "the frost that had ended before the backup was notified"
air -4
eventually 30 is_told 'ALARM frost'
eventually 10 python3 "$here/browser.py" "$link" site-air
say "the sensor's password, the alarm and the phone's link work unchanged"
air 8
eventually 30 is_told 'cleared frost'

say "== a lost card, from the peers"
cut_power east
new_board east
on north 'cp /etc/covey/cluster.key /run/host'
cp /dev/shm/north/cluster.key /dev/shm/east/
eventually 30 has_condition north peer-missing
typed east 'covey restore east --force --cluster-key /run/host/cluster.key --seed 10.80.0.1:8472'
all_are_well
! typed north 'covey peers' | grep restore- || fail "the visit of covey restore is listed"
typed east 'covey doctor --bundle report.txt' | grep survival
on east 'cat /root/report.txt' >"$folder/report.txt"
read -r _ _ password </dev/shm/login
! grep -F -e "$password" -e "$(cat /dev/shm/north/cluster.key)" -e "${link##*=}" "$folder/report.txt" || fail "the report has a secret"
