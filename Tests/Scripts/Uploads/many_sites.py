"""Sites whose gateways all have one name upload to one broker and one PostgreSQL. Nothing collides, and the view names the sick ones.

`make many-sites` runs it with forty.
"""

import json
import os

from gateways import Broker, Gateway, checkout, free_port, until
from uplinks import psql, start_postgres

COUNT = int(os.environ.get("SITES", "5"))
broker, database = Broker(), start_postgres()
broker.client.subscribe("#", 1)


def start_site(label, site, more=""):
    """Each has its own folder and socket, and the name north."""
    return Gateway(label, f"""
        [site]
        name = "{site}"
        {more}
        [[broker]]
        name = "cloud"
        url = "mqtt://127.0.0.1:{broker.port}"
        silent_alarm = "off"
        [[state]]
        name = "setpoints"
        model = "eventual"
        """, gateway="north" if "shared_backend" in more else label)


def keys(number):
    extra = f'[[upload]]\nname = "lost"\nsink = "http"\nurl = "http://127.0.0.1:{free_port()}/"' if number == 1 else ""
    return f"""
        shared_backend = true
        health = true
        health_interval = "10 s"
        [[upload]]
        name = "db"
        sink = "postgres"
        url = "postgresql://postgres@127.0.0.1:{database}/postgres"
        metered = true
        linger = "{"15 min" if number == 3 else "1 s"}"
        tags = {{ customer = "o'\\\\{number}" }}
        [[upload]]
        name = "bus"
        sink = "mqtt"
        topic = "readings/{{site}}/{{gateway}}"
        [[upload]]
        name = "home"
        sink = "homeassistant"
        [[alarm]]
        name = "frost"
        series = "*"
        below = -5
        {extra}
        """


names = [f"site-{number}" for number in range(COUNT)]
sites = [start_site(name, name, keys(number)) for number, name in enumerate(names)]
for number, site in enumerate(sites):
    site.send("air", t=number)
# An alarm ends the wait of this site's readings.
sites[3].send("cellar", t=-10)
until("the table has its columns", lambda: psql(database, "SELECT 1 FROM information_schema.columns WHERE column_name = 'tags'"))
query = "SELECT site, gateway, tags->>'customer', value FROM readings WHERE device = 'air' ORDER BY value"
until("each site has its row", lambda: psql(database, query) == [f"{name}|{name}|o'\\{number}|{number}" for number, name in enumerate(names)])
boards = "SELECT count(DISTINCT site) FROM readings WHERE gateway = 'north'"
until("the boards' own series are apart", lambda: psql(database, boards) == [str(COUNT)])
expected = {f"{name}/covey/{name}/air/t": str(number) for number, name in enumerate(names)}
until("each site has its topics", lambda: expected.items() <= dict(broker.messages).items())
until("each site has its batch", lambda: all(f"readings/{name}/north" in dict(broker.messages) for name in names))
assert json.loads(dict(broker.messages)["readings/site-2/north"])["tags"] == dict(site="site-2")
until("each site has its entity", lambda: len({topic for topic, _ in broker.messages if "/sensor/" in topic and "air_t_" in topic}) == COUNT)
assert not [topic for topic, _ in broker.messages if topic.startswith(("covey/", "covey-state"))], broker.messages

for topic in ["covey-state-set", "site-0/covey-state-set"]:
    broker.client.publish(f"{topic}/setpoints/cold-room", "5", qos=1).wait_for_publish()
sites[2].kill()
psql(database, (checkout / "Deploy/monitoring/sites.sql").read_text())
sick = ["site-1|degraded", "site-2|silent", "site-3|alarm"]
until("the view names the sick sites", lambda: psql(database, "SELECT site, state FROM covey_sites WHERE state <> 'ok' ORDER BY 1") == sick)
assert psql(database, "SELECT count(*) FROM covey_sites") == [str(COUNT)]
assert "north: sink lost is unavailable" in psql(database, "SELECT conditions FROM covey_sites WHERE site = 'site-1'")[0]
health = json.loads(dict(broker.messages)["site-1/covey/site-1/health"])
assert (health["health"], health["conditions"], health["boards"]) == ("degraded", ["sink-unavailable"], 1), health
assert sites[0].request("GET", "/v1/state/setpoints/cold-room").status == 404, "a broker for uploads takes no orders"
assert [text for topic, text in broker.messages if topic.endswith("/north/status") and text != "online"] == ["offline"]

# Sites without the key keep their topics, and are told of each other.
old = [start_site(name, name + "-farm") for name in ["east", "west"]]
until("the collision is named", lambda: "topics-collide" in str(old[0].get("/v1/status")["conditions"]))
assert dict(broker.messages)["covey/east/status"] == "online"
print("passed")
