"""A server reaches the web UI through the tunnel of Deploy/proxy/README.md, and accepts the certificate of `covey web`."""

import atexit
import os
import re
import subprocess

from gateways import Gateway, checkout, folder, free_port, program, until


def shell(text):
    return subprocess.run(["sh", "-ec", text], cwd=folder, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


# A kernel without WireGuard runs wireguard-go, whose sockets have the names of the interfaces.
server, board, port = f"server{os.getpid()}", f"board{os.getpid()}", free_port()
shell(f"""
    ip netns add {server}; ip link add near type veth peer name far netns {server}
    ip address add 198.19.0.2/24 dev near; ip link set near up
    ip -n {server} address add 198.19.0.1/24 dev far; ip -n {server} link set far up
    """)
words = {"farm.example": "198.19.0.1"}
for side in "SERVER", "BOARD":
    words[side + "_PUBLIC"] = shell("wg genkey | tee private | wg pubkey")
    words[side + "_PRIVATE"] = (folder / "private").read_text().strip()
files = re.findall(r"```ini\n(.*?)```", (checkout / "Deploy/proxy/README.md").read_text(), re.DOTALL)
for name, prefix, text in zip([server, board], [f"ip netns exec {server}", ""], files, strict=True):
    (folder / f"{name}.conf").write_text(re.sub("|".join(words), lambda match: words[match[0]], text))
    shell(f"chmod 600 {name}.conf; {prefix} wg-quick up ./{name}.conf >&2")
    atexit.register(shell, f"{prefix} wg-quick down ./{name}.conf >&2")

gateway = Gateway("north", f'web_listen = "0.0.0.0:{port}"')
shell(f"{program} web --socket {gateway.socket}; {program} web --certificate --socket {gateway.socket} >covey.pem")
request = f"curl -sS -m 5 --noproxy '*' --cacert covey.pem --resolve covey.internal:{port}:10.77.0.2 https://covey.internal:{port}/"
until("the page comes through the tunnel", lambda: "<title>Covey" in shell(f"ip netns exec {server} {request} || true"))
print("passed")
