"""On a full card, the plugin requests no save, and the broker's next run reports the unsaved messages. Needs root."""

import ctypes
import os
import signal
import subprocess

from gateways import folder, until
from mosquitto import QUEUES, STAMPS, Mosquitto
from mqtt_client import Client

CLONE_NEWNS = 0x20000
LOGIN = ("gateway", "password")
card, passwords, topics = folder / "card", folder / "passwords", folder / "topics"
filler = card / "filler"


def fill_card(free_bytes):
    status = os.statvfs(card)
    with filler.open("wb") as file:
        os.posix_fallocate(file.fileno(), 0, status.f_bavail * status.f_frsize - free_bytes)


class Broker(Mosquitto):
    """Its database has the session of an absent gateway, with the message `early`."""

    def __init__(self):
        super().__init__(*QUEUES, f"persistence_location {card}/", f"password_file {passwords}", f"acl_file {topics}", "log_type warning")
        self.stop()
        settings, self.database = folder / f"{self.name}.conf", card / f"{self.name}.db"
        with settings.open("a") as file:
            file.write(f"{STAMPS}\nplugin_opt_settings {settings}\nplugin_opt_database {self.database}\nplugin_opt_save_interval 1\n")
        self.start()
        gateway = self.resume()
        gateway.subscribe("meter")
        gateway.close()
        self.client.publish("meter", "early", qos=1)
        self.wait_until_saved("early")

    def resume(self):
        return Client(self, "gateway", is_persistent=True, login=LOGIN)

    def wait_until_saved(self, text):
        until(f"{text} is saved", lambda: text.encode() in self.database.read_bytes())
        mark = card / f"{self.database.name}.covey-loss"
        until("the loss mark is cleared", lambda: not mark.exists() or int(mark.read_text() or 0) == 0)

    def queue_on_full_card(self, payloads, free_bytes=0):
        """Returns when the save was due."""
        fill_card(free_bytes)
        saved = self.database.read_bytes()
        for payload in payloads:
            self.client.publish("meter", payload, qos=1)
        until("a save is due", lambda: "not enough free space" in self.log.read_text() or self.database.read_bytes() != saved
              or self.database.with_suffix(".db.new").exists())
        assert self.database.read_bytes() == saved, f"a database of {self.database.stat().st_size} bytes replaced that of {len(saved)}"

    def restart(self, number):
        self.process.send_signal(number)
        self.process.wait()
        self.start()

    def reports_loss(self):
        words = ["mosquitto_sub", "-L", f"mqtt://{':'.join(LOGIN)}@{self.host}:{self.port}/$SYS/covey/stamps", "-C", "1"]
        return not subprocess.check_output(words, text=True).endswith(":0\n")


def a_power_cut_keeps_the_database_and_reports_the_rest(broker):
    broker.queue_on_full_card(["late"] * 5)
    broker.restart(signal.SIGKILL)
    assert broker.reports_loss()
    assert broker.resume().sync() == ["early"]


def a_stop_reports_a_queue_that_did_not_fit(broker):
    broker.queue_on_full_card(["late" * 3000] * 500, free_bytes=1 << 20)
    broker.restart(signal.SIGTERM)
    assert broker.reports_loss()
    assert broker.resume().sync() == ["early"]


def the_save_follows_when_there_is_space(broker):
    broker.queue_on_full_card(["late"])
    filler.unlink()
    broker.wait_until_saved("late")
    broker.restart(signal.SIGKILL)
    assert not broker.reports_loss()
    assert broker.resume().sync() == ["early", "late"]


def a_small_database_is_saved_on_a_nearly_full_card(broker):
    fill_card(free_bytes=1 << 20)
    broker.client.publish("meter", "late", qos=1)
    broker.wait_until_saved("late")


assert ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0, "only root can mount a small file system"
subprocess.run(["mount", "--make-rprivate", "/"], check=True)
passwords.write_text(":".join(LOGIN) + "\n")
subprocess.run(["mosquitto_passwd", "-U", passwords], check=True, capture_output=True)
topics.write_text("topic write meter\nuser gateway\ntopic read meter\ntopic read $SYS/covey/stamps\n")
card.mkdir()
for check in [
    a_power_cut_keeps_the_database_and_reports_the_rest, a_stop_reports_a_queue_that_did_not_fit, the_save_follows_when_there_is_space,
    a_small_database_is_saved_on_a_nearly_full_card,
]:
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=32m", "card", card], check=True)
    try:
        check(Broker())
    finally:
        subprocess.run(["umount", "--lazy", card], check=True)
    print(check.__name__.replace("_", " "))
print("passed")
