"""A running heater through restarts, a trip, a renaming and its removal."""

import json
import signal

from gateways import Broker, Gateway, folder, until

CONTROL = """
    [[control]]
    name = "heating"
    device = "heater"
    series = "air/t"
    on_below = 16
    off_above = 18
    """
broker = Broker()
gateway = Gateway("north", broker.toml + CONTROL)
file = folder / "north.toml"
original = file.read_text()
without_relay = original.replace(broker.toml + CONTROL, "")


def sent(command="POWER"):
    return [payload for topic, payload in broker.messages if topic == f"cmnd/heater/{command}"]


def wait_for_relay(**members):
    until(f"the relay has {members}", lambda: any(members.items() <= relay.items() for relay in gateway.get("/v1/relays")["relays"]))


def post(target):
    return json.load(gateway.request("POST", "/v1/" + target, is_local=True))


def reload(text):
    file.write_text(text)
    gateway.process.send_signal(signal.SIGHUP)


def heat():
    wait_for_relay(device="heater", reported="off")
    gateway.send("air", t=10)
    wait_for_relay(reported="on", obstacle=None)


heat()
until("the default timer runs", lambda: sent("TimedPower1")[-1:] == ["600000"])
wait_for_relay(timer="covey", timer_s=600)
broker.client.publish("stat/heater/RESULT", '{"Command":"Unknown"}')
wait_for_relay(timer="unsupported", timer_s=None)
gateway.send("air", t=20)
until("the default timer is cancelled", lambda: sent("TimedPower1")[-1] == "")
assert set(sent("PulseTime1")) == {""}, "a setting of the device was changed"
heat()
gateway.stop()
before, questions = sent(), sent("STATE")
gateway.start()
until("the relay is asked", lambda: sent("STATE") != questions or sent() != before)
broker.client.publish("stat/heater/STATE", '{"POWER":"ON"}')
assert sent() == before, "a restart has switched the heater"
wait_for_relay(wanted="on", reported="on", obstacle=None)

gateway.send("air", t=10)
reload(original.replace("exclusive = true", 'exclusive = true\ndead_man_timer = "20 s"'))
until("the timer is set", lambda: sent("PulseTime1")[-1:] == ["120"])
reload(original)
until("the timer is cleared", lambda: sent("PulseTime1")[-1] == "0")
wait_for_relay(reported="on", obstacle=None)

broker.client.publish("stat/heater/WARNING", '{"Time":"2026-01-01T12:00:00","MaxPowerReached":2400}')
wait_for_relay(reported="off", failed=True)
assert "has tripped (overpower)" in post("command?device=heater&verb=on")["reason"]
post("override?device=heater&verb=off&for=1h")
post("override?device=heater&verb=reset")
assert "an override holds it off" in post("command?device=heater&verb=on")["reason"]

starts = sent().count("ON")
gateway.send("air", t=10)
reload(original.replace('"heater"', '"stove"'))
wait_for_relay(device="stove", reason="an override", obstacle=None)
assert sent().count("ON") == starts
post("override?device=stove&verb=end")
wait_for_relay(device="stove", reported="on", obstacle=None)

reload(without_relay)
until("the reload stops the removed heater", lambda: sent()[-1] == "OFF" and not gateway.get("/v1/relays")["relays"])
gateway.stop()
file.write_text(original)
gateway.start()
heat()
file.write_text(without_relay)
gateway.stop()
until("the stop before a restart does so too", lambda: sent()[-1] == "OFF")
print("passed")
