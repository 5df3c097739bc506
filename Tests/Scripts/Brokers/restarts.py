"""Messages that wait for their commit outlive a restart of mosquitto, and a crash of the gateway."""

from gateways import until
from mosquitto import QUEUES, UPGRADE, Meters, Mosquitto


def restart_broker(*settings):
    print("restarts of the broker:", *settings)
    meters = Meters(Mosquitto(*settings), window="10 s")
    for _ in range(4):
        meters.send([0, 0, 0, 1] * 5)
        meters.broker.stop()
        meters.broker.start()
        meters.broker.wait_for_subscription("meters/+")
    # The stop commits the last redeliveries, which must add no reading.
    meters.gateway.stop()
    meters.gateway.start()
    meters.expect_each_once()
    meters.gateway.kill()


def kill_gateway(*settings):
    print("crashes of the gateway:", *settings)
    meters = Meters(Mosquitto(*settings))
    for _ in range(6):
        subscriptions = meters.broker.log.read_text().count("meters/+")
        meters.send([0] * 20)
        meters.gateway.kill()
        meters.gateway.start()
        until("it subscribes again", lambda before=subscriptions: meters.broker.log.read_text().count("meters/+") > before)
    meters.expect_each_once()
    meters.gateway.kill()


restart_broker(*QUEUES)
restart_broker(*QUEUES, UPGRADE)
restart_broker("persistence false")
# Only the broker can keep QoS 0 through a crash of the gateway.
kill_gateway(*QUEUES, UPGRADE)
print("passed")
