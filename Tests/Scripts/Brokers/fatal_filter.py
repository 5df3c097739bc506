"""mosquitto ends the connection of a client that asks for `$share`. That topic is named, and the others are read."""

from gateways import Broker, Gateway, until

broker = Broker()
gateway = Gateway("north", broker.toml + '''
    [[device]]
    id = "odd"
    driver = "mqtt"
    topic = "$share"
    decoder = "json"
    ''')


def refusals():
    return [condition["text"] for condition in gateway.get("/v1/status")["conditions"] if condition["code"] == "subscription-refused"]


def is_read():
    broker.client.publish("tele/heater/SENSOR", '{"DS18B20": {"Temperature": 4}}')
    return gateway.get("/v1/latest?glob=heater/DS18B20.Temperature")


[text] = until("the topic is named", refusals)
assert "$share" in text and "ends the connection" in text, text
until("the other device is read", is_read)
print("passed")
