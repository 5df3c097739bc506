# shellcheck shell=bash disable=SC2154
# covey init opens mosquitto only when it is asked to, and never one that the user has configured. boards.sh defines the variables and
# functions.

start north
is_closed() {
    ! on north 'ls /etc/mosquitto/conf.d' | grep covey >/dev/null && ! mosquitto_pub -h 10.80.0.1 -t test -m 1 2>/dev/null
}

answered north 'covey init --yes --wait 1'
is_closed || fail "--yes has opened the broker"
typed north 'covey init --wait 1 <<<y'
is_closed || fail "a run without a terminal has opened the broker"
answered north 'covey init --wait 1' n '' '' n
is_closed || fail "a no has opened the broker"
{ typed north 'covey doctor' || true; } | grep 'only on the loopback.*--open-broker'

on north 'printf "listener 1883 127.0.0.1\nallow_anonymous true\n" >/etc/mosquitto/conf.d/own.conf'
! typed north 'covey init --open-broker --yes' || fail "init accepts a broker that the user has configured"
is_closed || fail "the user's broker was changed"

# Settings with which mosquitto does not start.
on north 'echo "max_queued_messages many many" >/etc/mosquitto/conf.d/own.conf; echo no_such_key 1 >>/etc/mosquitto/conf.d/own.conf'
! typed north 'covey init --open-broker --yes --wait 1' || fail "init succeeds without a broker"
is_closed || fail "the settings have stayed after the failure"
on north 'rm /etc/mosquitto/conf.d/own.conf && systemctl reset-failed mosquitto && systemctl restart mosquitto'

# The existing configuration gets the login, and a second call keeps the password.
typed north 'covey init --open-broker --yes --wait 1' | sed '/^Tasmota/,/^sudo/d'
password=$(on north 'cat /etc/covey/broker-sensor.password')
typed north 'covey init --open-broker --yes --wait 1' | sed '/^Tasmota/,/^sudo/d'
mosquitto_pub -h 10.80.0.1 -u sensor -P "$password" -t tank/sensor/level/state -m 87.5
has_tank() {
    on north 'covey latest tank --json' | grep -q 87.5
}
eventually 10 has_tank
mosquitto_pub -h 10.80.0.1 -V 5 -q 1 -u sensor -P "$password" -t covey-set/north/pump -m on 2>&1 | grep -i 'not authorized'
