# Relays on GPIO lines follow commands, and return to their safe levels when the gateway stops, crashes or hangs.
# The pump is active low, so its safe level is high: a line that nobody holds reads low.

start north
configure north '
[[device]]
id         = "pump"
driver     = "gpio"
line       = 1
mode       = "output"
active_low = true
interlock  = "drain"

[[device]]
id     = "drain"
driver = "gpio"
line   = 2
mode   = "output"'

# line_is NUMBER 0|1
line_is() {
    [ "$(on north "level $1")" = "$2" ]
}
switch_on() {
    eventually 30 on north 'covey command pump on'
    line_is 1 0 || fail "the command is done, and the pump is off"
}

line_is 1 1 || fail "the pump does not start at its safe level"
switch_on
grep 'failed: pump is on' <<<"$(on north 'covey command drain on || true')"
line_is 2 0 || fail "the interlock does not hold"
on north 'covey command pump pulse 200ms'
eventually 10 line_is 1 1
say "commands, an interlock and a pulse work"

for fault in 'kill --signal STOP covey' 'kill --signal KILL covey' 'kill --signal KILL covey-outputs' 'stop covey'; do
    switch_on
    on north "systemctl $fault"
    eventually 5 line_is 1 1
    say "safe after systemctl $fault"
    on north 'systemctl kill --signal CONT covey 2>/dev/null || true'
done
# systemd's watchdog would also have ended the stopped gateway.
on north 'journalctl -u covey-outputs | grep "pump returns to its safe level: no heartbeat"'
