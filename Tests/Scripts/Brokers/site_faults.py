"""A site goes on when a board cannot send datagrams or its broker stalls or freezes, and it names a board that has another's name."""

import signal
import time

from boards import new_site
from gateways import until

holder, standby = new_site(2)

standby.run("nft add table inet test; nft add chain inet test out '{ type filter hook output priority 0; }'")
standby.run("nft add rule inet test out udp dport 7946 drop")
until("datagrams have failed", lambda: standby.get("/v1/status")["covey"]["link"]["datagrams_unsent"] >= 3)
standby.run("nft delete table inet test")
assert "the socket was closed" not in (standby.card / "covey.log").read_text()
until("the boards agree", lambda: standby.get("/v1/site")["address_holders"] == [holder.name])

# A move would cost the sensors their connections. This stall is longer than the shortest keep-alive needs to notice it.
holder.services["mosquitto"].send_signal(signal.SIGSTOP)
time.sleep(11)
holder.services["mosquitto"].send_signal(signal.SIGCONT)
holder.wait_for_broker()
time.sleep(3)
assert holder.has_address() and not standby.has_address()

holder.services["mosquitto"].send_signal(signal.SIGSTOP)
began = time.monotonic()
until("the address has left the frozen broker", standby.has_address)
print(f"a frozen broker has kept the address for {time.monotonic() - began:.0f} s")
holder.services["mosquitto"].send_signal(signal.SIGCONT)

holder.stop("covey")
settings = holder.root / "etc/covey/covey.toml"
settings.write_text(settings.read_text().replace(f'name = "{holder.name}"', f'name = "{standby.name}"'))
holder.start("covey")
for board in holder, standby:
    until("the name is reported", lambda board=board: "name-ambiguous" in board.conditions())
    assert "site-address-unheld" not in board.conditions()
print("passed")
