"""At a broker that Covey has set up, the plugin saves sessions and queues, keeps them through a reload, and limits them."""

import signal
import subprocess

from devices import device, readings
from gateways import Gateway, checkout, folder, free_port, start, until
from mosquitto import QUEUES, STAMPS
from mqtt_client import Client

PASSWORD = "password"


class Broker:
    host = "127.0.0.1"

    def __init__(self):
        self.port = free_port()
        files = [folder / f"{self.port}.{end}" for end in ["conf", "db", "log", "passwd", "acl"]]
        self.settings, self.database, self.log, self.passwords, topics = files
        self.set_passwords(gateway=PASSWORD)
        topics.write_text("user gateway\ntopic readwrite #\nuser sensor\ntopic deny closed\ntopic readwrite #\n")
        options = {"settings": self.settings, "database": self.database, "save_interval": 1, "queue_messages": 10, "queue_bytes": 200}
        self.settings.write_text("\n".join([
            f"listener {self.port} 127.0.0.1", "user root", f"password_file {self.passwords}", f"acl_file {topics}", *QUEUES,
            f"persistence_file {self.database}", STAMPS, *(f"plugin_opt_{key} {value}" for key, value in options.items()), "",
        ]))
        self.start()

    def set_passwords(self, gateway):
        self.passwords.write_text(f"gateway:{gateway}\nsensor:{PASSWORD}\n")
        subprocess.run(["mosquitto_passwd", "-U", self.passwords], check=True, capture_output=True)

    def start(self):
        with self.log.open("w") as log:
            self.process = start("/usr/sbin/mosquitto", "-c", self.settings, stderr=log)
        self.sensor = until("the broker runs", lambda: Client(self, "meter", login=("sensor", PASSWORD)))

    def restart(self, number):
        self.process.send_signal(number)
        self.process.wait()
        self.start()

    def reload(self):
        self.process.send_signal(signal.SIGHUP)
        until("it reloads", lambda: "Reloading" in self.log.read_text())

    def resume(self, user="gateway", password=PASSWORD):
        return Client(self, f"session-of-{user}", is_persistent=True, login=(user, password))

    def leave_session(self, user="gateway"):
        client = self.resume(user)
        client.subscribe("#")
        client.close()

    def notice(self):
        words = ["mosquitto_sub", "-L", f"mqtt://gateway:{PASSWORD}@{self.host}:{self.port}/$SYS/covey/stamps", "-C", "1"]
        return subprocess.check_output(words, text=True).strip()

    def wait_until_saved(self, text):
        until(f"{text} is saved", lambda: text.encode() in self.database.read_bytes())


def power_cuts_keep_subscriptions_and_queues(broker):
    gateway = broker.resume()
    for topic in ["first-topic", "second-topic"]:
        gateway.subscribe(topic)
        broker.wait_until_saved(topic)
    broker.restart(signal.SIGKILL)
    for payload in ["early", "late"]:
        broker.sensor.publish("second-topic", payload, qos=1)
        broker.wait_until_saved(payload)
    broker.restart(signal.SIGKILL)
    assert broker.resume().sync() == ["early", "late"]


def restored_sessions_keep_their_rights_through_a_reload(broker):
    for user in ["gateway", "sensor"]:
        broker.leave_session(user)
    broker.restart(signal.SIGTERM)
    broker.reload()
    publisher = Client(broker, "publisher", login=("gateway", PASSWORD))
    for topic in ["open", "closed"]:
        publisher.publish(topic, topic, qos=1)
    for login in [[], ["-u", "gateway"], ["-u", "gateway", "-P", "mistyped"]]:
        words = ["mosquitto_sub", "-h", broker.host, "-p", str(broker.port), "-c", "-i", "session-of-gateway", "-t", "open", "-E", *login]
        assert b"not authorised" in subprocess.run(words, capture_output=True).stderr
    assert broker.resume().sync() == ["open", "closed"]
    assert broker.resume("sensor").sync() == ["open"]


def a_new_password_loses_nothing(broker):
    gateway = broker.resume()
    gateway.subscribe("#")
    broker.set_passwords(gateway="another")
    broker.reload()
    broker.sensor.publish("meter", 1, qos=1)
    assert broker.resume(password="another").sync() == ["1"]


def queues_of_qos_0_have_a_limit(broker):
    broker.leave_session()
    for payload, kept in [("1", 10), ("1" * 50, 4)]:
        def send(payload=payload):
            for _ in range(15):
                broker.sensor.publish("meter", payload)
            broker.sensor.sync()

        send()
        gateway = broker.resume()
        assert len(gateway.sync()) == kept
        send()
        assert len(gateway.sync()) == 15
        gateway.close()


def messages_that_the_broker_loses_are_reported(broker):
    broker.settings.write_text(broker.settings.read_text().replace("save_interval 1", "save_interval 600").replace("bytes 200", "bytes 200000"))
    with (folder / f"{broker.port}.acl").open("a") as topics:
        topics.write("user gateway\ntopic read $SYS/covey/stamps\n")
    (folder / "login").write_text(PASSWORD)
    with broker.settings.open("a") as settings:
        settings.write("plugin_opt_max_queued_messages 5\nmax_queued_messages 5\n")
    cases = [(3, 0, signal.SIGTERM, False), (3, 0, signal.SIGKILL, True), (15, 0, signal.SIGTERM, True)]
    for count, qos, ending, is_lost in [*cases, (5, 1, signal.SIGTERM, False), (6, 1, signal.SIGTERM, True), (6, 1, None, True)]:
        broker.restart(signal.SIGTERM)
        name = f"meter-{count}-{ending}"
        gateway = Gateway(name, f"""[[broker]]
            name = "local"
            url = "mqtt://{broker.host}:{broker.port}"
            username = "gateway"
            password_file = "login"
            {device("meter", "mqtt", f'topic = "{name}/value"', 'decoder = "number"')}""")
        broker.wait_until_saved(f"{name}/value")
        gateway.stop()
        broker.restart(signal.SIGTERM)
        for _ in range(count):
            broker.sensor.publish(f"{name}/value", 1, qos=qos)
        broker.sensor.sync()
        if ending:
            broker.restart(ending)
        else:
            until("the notice has the loss", lambda: not broker.notice().endswith(":0"))
        gateway.start()
        until("it has read the queue", lambda gateway=gateway, qos=qos: qos == 0 or readings(gateway, "meter"))
        broker.sensor.publish(f"{name}/value", 2, qos=1)
        until("it has stored the new message", lambda gateway=gateway: 2 in [found["value"] for found in readings(gateway, "meter")])
        conditions = gateway.get("/v1/status")["conditions"]
        assert any("restarted while no gateway read it" in found["text"] for found in conditions) == is_lost, (name, conditions)
        gateway.stop()


def an_owner_may_remove_the_access_list(broker):
    def is_open():
        words = ["mosquitto_pub", "-L", f"mqtt://sensor:{PASSWORD}@{broker.host}:{broker.port}/closed", "-V", "5", "-q", "1", "-n"]
        return not subprocess.run(words, capture_output=True).stderr

    assert not is_open()
    broker.settings.write_text(broker.settings.read_text().replace("acl_file", "#acl_file"))
    broker.reload()
    until("the topic is open", is_open)
    broker.restart(signal.SIGTERM)
    assert is_open()


for check in [
    restored_sessions_keep_their_rights_through_a_reload, a_new_password_loses_nothing, queues_of_qos_0_have_a_limit,
    power_cuts_keep_subscriptions_and_queues, messages_that_the_broker_loses_are_reported, an_owner_may_remove_the_access_list,
]:
    check(Broker())
    print(check.__name__.replace("_", " "))

subprocess.run(["cc", "-I", "Sources/C/MosquittoPlugin", "-o", folder / "wear", "Tests/Scripts/Support/save_wear.c"], cwd=checkout, check=True)
subprocess.run([folder / "wear"], check=True)
print("passed")
