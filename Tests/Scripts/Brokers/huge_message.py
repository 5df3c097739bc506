"""An MQTT 5 broker keeps a huge message from the gateway, and delivers the next one."""

from devices import device, expect
from gateways import Gateway
from mosquitto import Mosquitto

broker = Mosquitto("log_type notice")
north = Gateway("north", broker.toml + device("air", "mqtt", 'topic = "air"', 'decoder = "number"'))
broker.wait_for_subscription("air")
broker.client.publish("air", "1" * (17 << 20), 1)
broker.client.publish("air", 21, 1)
broker.client.sync()
expect(north, {"air/value": 21})
assert "Dropping too large outgoing PUBLISH" in broker.log.read_text()
print("passed")
