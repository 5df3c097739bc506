"""After a backlog with QoS 0, mosquitto 2.0 holds back QoS 1. A gateway that returns gets all messages nevertheless."""

from mosquitto import QUEUES, UPGRADE, Meters, Mosquitto


def returns_after(backlog, *settings, broker_keys=""):
    print(len(backlog), "queued", *settings, broker_keys)
    meters = Meters(Mosquitto(*QUEUES, *settings), window="100 ms", broker_keys=broker_keys)
    meters.gateway.stop()
    meters.send(backlog)
    meters.gateway.start()
    meters.expect_each_once()
    meters.send([1, 0] * 150)
    meters.expect_each_once()
    meters.gateway.kill()


returns_after([0] * 6000, "max_inflight_messages 4096")
returns_after([0] * 6000, "max_inflight_messages 4096", UPGRADE)
returns_after([0, 1] * 3000)
returns_after([1] * 5000 + [0] * 50, "max_inflight_messages 4096")
returns_after([0, 0, 1] * 200, broker_keys='version = "3.1.1"')
print("passed")
