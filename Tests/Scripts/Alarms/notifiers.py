"""Each service gets an alarm whose device has markup in its name, and refuses it once. Also templates, and a wrong mail address."""

import json
import subprocess
import sys
import threading

import webhooks
from aiosmtpd.controller import Controller
from gateways import Gateway, checkout, folder, free_port, program, start, until

TOKEN, NAME = "good-token-0123456789", "throttle <!channel> @everyone _a_ [b](c) `d` &lt;"
port, lines, requests, mails = free_port(), [], [], []
mock = start(sys.executable, "-B", checkout / "Tests/Counterparts/services.py", port, stdout=subprocess.PIPE, text=True)
assert mock.stdout.readline() == "ready\n"
threading.Thread(target=lambda: [lines.append(line) for line in mock.stdout], daemon=True).start()


class Mailbox:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("nobody"):
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        mails.extend(envelope.rcpt_tos)
        return "250 OK"


receiver_port = webhooks.serve(lambda request: requests.append((request.path, request.headers["X-State"], request.json())), "PUT")
mail = Controller(Mailbox(), "127.0.0.1", free_port(), server_hostname="localhost", ready_timeout=200)
mail.start()
(folder / "token").write_text(TOKEN + "\n")
base = f"http://127.0.0.1:{port}"
(folder / "discord").write_text(f"{base}/discord/api/webhooks/1/{TOKEN}\n")
services = {
    "ntfy": f'url = "{base}/ntfy/site"\ntoken_file = "token"',
    "telegram": f'url = "{base}/telegram"\ntoken_file = "token"\nchat = "42"',
    "pushover": f'url = "{base}/pushover"\ntoken_file = "token"\nuser = "good-user"',
    "gotify": f'url = "{base}/gotify"\ntoken_file = "token"',
    "slack": f'url = "{base}/slack/services/T/B/{TOKEN}"',
    "discord": 'url_file = "discord"',
    "teams": f'url = "{base}/teams/workflows/{TOKEN}"',
    "healthchecks": f'url = "{base}/healthchecks/{TOKEN}"',
    "uptime-kuma": f'url = "{base}/kuma/api/push/{TOKEN}?status=up&msg=OK&ping="',
}
gateway = Gateway("north", "".join(f'[[notify]]\nname = "{name}"\nservice = "{name}"\n{keys}\n' for name, keys in services.items()) + f"""
    [[notify]]
    name = "own"
    url = "http://127.0.0.1:{receiver_port}/{{{{alarm}}}}"
    method = "PUT"
    headers = {{ X-State = "{{{{state}}}}" }}
    body = '{{"what":"{{{{series}}}}","value":"{{{{value}}}}"}}'
    [[notify]]
    name = "mail"
    url = "smtp://127.0.0.1:{mail.port}"
    to = ["grower@example.org", "nobody@example.org", "owner@example.org"]
    [[alarm]]
    name = "frost"
    series = "*/t"
    below = 2
    severity = "critical"
    """)


def covey(*words):
    return subprocess.run([program, *words], cwd=folder, capture_output=True, text=True)


def doctor():
    return covey("doctor", "north.toml").stdout


assert doctor().count("accepts the login") == 6 and not lines and not requests and not mails, (doctor(), lines)
gateway.send("".join(f"%{byte:02X}" for byte in NAME.encode()), t=1)
until("each service has it", lambda: len(lines) >= len(services) and requests and len(mails) >= 2)
priorities = dict(ntfy="5", telegram="-", pushover="1", gotify="9", slack="-", discord="-", teams="-", healthchecks="fail", kuma="down")
text = f"north: ALARM frost: {NAME}/t is 1, below 2"
texts = dict.fromkeys(priorities, json.dumps(text)) | {"ntfy": json.dumps("Alarm: frost\n" + text)}
assert sorted(lines) == sorted(f"{service} {priority} {texts[service]}\n" for service, priority in priorities.items()), lines
assert requests == [("/frost", "active", dict(what=f"{NAME}/t", value="1"))], requests
until("the wrong address is named", lambda: "nobody@example.org" in str(gateway.get("/v1/status")["conditions"]))
assert mails == ["grower@example.org", "owner@example.org"], mails

assert covey("notify", "test", "ntfy", "--socket", gateway.socket).stdout == "ntfy: accepted\n"
(folder / "token").write_text("wrong-token\n")
refused = covey("notify", "test", "telegram", "--socket", gateway.socket)
assert refused.returncode == 1 and "401" in refused.stdout and "wrong-token" not in refused.stdout, refused
assert doctor().count("accepts the login") == 2, doctor()
print("passed")
