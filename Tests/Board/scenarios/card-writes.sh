# shellcheck shell=bash disable=SC2154,SC1091
# Prints what two boards of a site write in four minutes, at one message a second. The second has the mount option lazytime. boards.sh
# defines the variables and functions.

. "$here/sites.sh"

python3 "$here/receiver.py" >/dev/null &
new_site '
[[upload]]
name = "cloud"
sink = "http"
url  = "http://10.80.0.254:8080/"

[[alarm]]
name   = "frost"
series = "site-*/DS18B20.Temperature"
below  = 2' >/dev/null
on south 'mount -o remount,lazytime /'
read -r host user password </dev/shm/login
for number in {0..9}; do
    while :; do
        echo "{\"DS18B20\":{\"Temperature\":2$number.$((RANDOM % 10))},\"TempUnit\":\"C\"}"
        sleep 10
    done | mosquitto_pub -h "$host" -u "$user" -P "$password" -t "tele/bed$number/SENSOR" -l &
    sleep 1
done
sleep 70

# counters BOARD: prints the time, the bytes of the disk, the transactions of its journal, and the bytes of Covey.
counters() {
    local status
    status=$(on "$1" 'covey status --json')
    echo "$EPOCHSECONDS" "$(on "$1" "sync; awk '{ print \$7 * 512 }' /sys/block/ubda/stat; awk '{ print \$1; exit }' /proc/fs/jbd2/*/info" | xargs)" \
        "$(grep -o '"wear":{"bytes":[0-9]*' <<<"$status" | cut -d : -f 3)"
}
declare -A before
for board in north south; do before[$board]=$(counters "$board"); done
sleep 240
for board in north south; do
    echo "${before[$board]} $(counters "$board")" | awk -v board="$board" '{ day = 86400 / ($5 - $1)
        printf "%s: %.0f MB a day, %.0f MB of them by Covey; %.0f transactions of the journal\n", board, ($6 - $2) * day / 1e6, ($8 - $4) * day / 1e6, ($7 - $3) * day }'
done
