# Local drivers in the sandbox of covey.service: those that it blocks work after `covey init --drivers`.

"$COVEY_LAB_PYTHON" "$here/../Counterparts/modbus.py" 10 tcp 10.80.0.254 502 2>/dev/null &
"$COVEY_LAB_PYTHON" "$here/../Counterparts/modbus.py" 20 rtu-over-tcp 10.80.0.254 503 2>/dev/null &
start north
on north 'mkdir -m 755 /home/pi && printf "#!/bin/sh\necho 7\n" >/home/pi/sensor && chmod 755 /home/pi/sensor
    mknod -m 660 /dev/sensor c 1 11 && chgrp dialout /dev/sensor
    systemd-run --quiet socat tcp:10.80.0.254:503,forever pty,rawer,link=/dev/rs485,group=dialout,mode=660'
eventually 30 on north 'test -e /dev/rs485'

device() { printf '[[device]]\nid = "%s"\ndriver = "%s"\n' "$1" "$2"; printf '%s\n' "${@:3}"; }
configure north "$(
    often='interval = "500 ms"'
    device board system
    device pids file 'path = "/proc/sys/kernel/pid_max"'
    device esp http 'listen = "10.80.0.1:8471"'
    device meter modbus 'host = "10.80.0.254"' 'registers.value = { address = 0 }' "$often"
    device inverter modbus 'serial = "/dev/rs485"' 'registers.value = { address = 0 }' "$often"
    device script exec 'command = ["/home/pi/sensor"]' "$often"
    device console exec 'command = ["sh", "-ec", ": >/dev/sensor; echo 8"]' 'devices = "/dev/sensor"' "$often"
)"

# has SERIES VALUE
has() { on north "covey latest $1 --json | grep -q '\"value\":$2'"; }
eventually 20 curl -sf --noproxy '*' -o /dev/null -d 5 http://10.80.0.1:8471/
eventually 20 has meter 11
has esp 5
has pids '[1-9]'
has board/memory_available '[1-9]'
say "system, file, http and Modbus TCP work in the sandbox"

for name in inverter script console; do
    eventually 20 on north "covey status --json >status; grep -q 'no message of device $name' status"
done
on north 'covey doctor >doctor; grep "covey init --drivers" doctor'
on north 'covey init --drivers'
eventually 20 has inverter 21
eventually 20 has script 7
eventually 20 has console 8
say "with the drop-in, so do Modbus RTU, a script in /home, and one that opens a device"
