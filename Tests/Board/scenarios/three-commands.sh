# shellcheck shell=bash disable=SC2154
# Documentation/Start/FirstGateway.md: three commands on a board without mosquitto. Then sensors on the network are stored, and a
# browser there is signed in. Later the board begins a site, and its sensors keep their password. boards.sh defines the variables and
# functions.

image=/mnt/new.ext4
"$here/build-image.sh" "$COVEY_BOARD_TREE" "$image"
start north
cp "$covey" /dev/shm/north/covey_0.deb
# A folder stands in for Debian's archive. The board expands the expressions.
# shellcheck disable=SC2016
on north 'cp covey_0.deb /root && apt-get purge --yes mosquitto && rm -f /etc/apt/sources.list.d/* &&
    cd /var/local/packages && package=$(echo mosquitto_*.deb) &&
    { dpkg-deb --field "$package"; echo "Filename: ./$package"; echo "Size: $(stat --format=%s "$package")"
      echo "SHA256: $(sha256sum <"$package" | cut -d " " -f 1)"; } >Packages &&
    echo "deb [trusted=yes] file:/var/local/packages ./" >/etc/apt/sources.list && apt-get update && clock_synchronized' \
    >"$folder/preparation" || fail "$(cat "$folder/preparation")"

typed north 'apt install --yes ./covey_*.deb'
# The answers: open the broker, no GPIO line, no receiver, write, start, no set-up in a browser.
answered north 'covey init' y '' '' '' '' n | tee "$folder/init"
typed north 'covey web'

read -r host port user password < <(sed -n 's/.*MqttHost \(.*\); MqttPort \(.*\); MqttUser \(.*\); MqttPassword \(\w*\).*/\1 \2 \3 \4/p' \
    "$folder/init")
# sends TOPIC PAYLOAD: publishes as a sensor with the printed settings.
sends() {
    mosquitto_pub -h "$host" -p "$port" -u "$user" -P "$password" -t "$1" -m "$2"
}
# is_stored DEVICE VALUE
is_stored() {
    on north "covey query $1 --format csv" | grep -q ",$2,"
}
sends tele/greenhouse/SENSOR '{"AM2301":{"Temperature":21.5,"Humidity":64.2},"TempUnit":"C"}'
sends shellyplus1pm-a8032ab1/events/rpc '{"method":"NotifyStatus","params":{"switch:0":{"id":0,"apower":412.5}}}'
sends tank/sensor/level/state 87.5
sends zigbee2mqtt/soil-3 '{"soil_moisture":41.5,"battery":90}'
eventually 10 is_stored greenhouse 21.5
eventually 10 is_stored shellyplus1pm-a8032ab1 412.5
eventually 10 is_stored tank 87.5
eventually 10 is_stored soil-3 41.5
typed north 'covey latest'
! mosquitto_pub -h "$host" -t tele/stranger/SENSOR -m 1 || fail "the broker accepts clients without a password"

link=$(on north 'covey web --json' | python3 -c 'import json, sys; print(json.load(sys.stdin)["link"])')
python3 "$here/browser.py" "$link" greenhouse

# The broker keeps messages of QoS 0 for a gateway that is stopped, also over its own restart.
on north 'systemctl stop covey'
typed north 'covey status' || true
sends tele/greenhouse/SENSOR '{"AM2301":{"Temperature":19.5},"TempUnit":"C"}'
on north 'systemctl restart mosquitto && systemctl start covey'
eventually 10 is_stored greenhouse 19.5
typed north 'covey doctor'
on north 'covey init --sensors' | grep "MqttPassword $password" >/dev/null || fail "the password is not shown again"

on north 'cp /etc/covey/covey.toml /root/good.toml && echo "[gatway]" >>/etc/covey/covey.toml'
! typed north 'systemctl reload covey' || fail "a reload with faults succeeds"
on north 'cat /root/good.toml >/etc/covey/covey.toml && systemctl reload covey'

# A key in a home folder, which the service cannot read there.
on north 'covey key generate /root/cluster.key && chown nobody /root/cluster.key && chmod 640 /root/cluster.key' >/dev/null
typed north 'covey init --yes --wait 1 --cluster-key cluster.key --seed 10.80.0.2:8472 --gpio door=DOOR'
on north 'pull up'
eventually 10 door_is north true
on north 'pull down'
eventually 10 door_is north false

host=10.80.0.50
on north "printf '[site]\nname = \"farm\"\naddress = \"$host\"\n' >/root/site.toml"
typed north 'covey init --site site.toml'
is_read_at_site() {
    sends tank/sensor/level/state 12.5 && is_stored tank 12.5
}
eventually 20 is_read_at_site
say "the site reads the sensors with their old password"
