"""The manual's TOML examples work where readers put them: after the output of `covey init`, in a site, and with the tutorial's sensor.

The blocks of a page are added one after the other. A comment in a block's first line may name its file: `covey.toml` is the board's own also in
a site, `site.toml` exists only in a site, and any other file is written beside them. Further arguments select pages.
"""

import json
import pathlib
import re
import shlex
import shutil
import sys
import textwrap
import tomllib

from devices import covey
from gateways import Broker, checkout, folder, free_port, start_gateway, until

BOARD, SITE = folder / "covey.toml", folder / "site.toml"
MANUAL = checkout / "Documentation"
PEM_FILES = {"ca_file": "cert.pem", "cert_file": "cert.pem", "key_file": "key.pem", "cert_key_file": "key.pem"}


def succeed(*arguments):
    code, text = covey(*arguments)
    assert code == 0, f"covey {' '.join(map(str, arguments))}: {text}"
    return text


def blocks(page):
    """Yields the line, the name of the file or None, and the text."""
    text = page.read_text()
    for match in re.finditer(r"```toml\n(.*?)```", text, re.DOTALL):
        block = textwrap.dedent(match[1]).replace("/etc/covey/", f"{folder}/")
        name = re.match(r"# *(?:\S*/)?([\w-]+\.toml)", block)
        yield text.count("\n", 0, match.start()) + 1, name and name[1], block


def inline(value):
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{inline(key)} = {inline(item)}" for key, item in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(inline, value)) + "]"
    return json.dumps(value, ensure_ascii=False)


def add(block, path):
    """Appends entries such as [[device]], and merges the keys of tables such as [storage]."""
    sections = tomllib.loads(path.read_text())
    for name, value in tomllib.loads(block).items():
        assert isinstance(value[0] if isinstance(value, list) else value, dict), f"{name} is in no section"
        sections[name] = sections.get(name, []) + value if isinstance(value, list) else sections.get(name, {}) | value
    lines = []
    for name, value in sections.items():
        for table in value if isinstance(value, list) else [value]:
            lines.append(f"[[{name}]]" if isinstance(value, list) else f"[{name}]")
            lines += [f"{key} = {inline(item)}" for key, item in table.items()]
    path.write_text("\n".join(lines) + "\n")


def create_named_files(block):
    for key, name in re.findall(r'(\w+_file) *= *"([^"]+)"', block):
        path = folder / name
        if path.is_relative_to(folder) and not path.exists():
            path.parent.mkdir(parents=True, exist_ok=True)
            if pem := PEM_FILES.get(key.removeprefix("tls_")):
                shutil.copy(folder / pem, path)
            else:
                path.write_text(f"{name.encode().hex():0>32}"[-32:] + "\n")
            path.chmod(0o600)


def check_page(page, files):
    """Returns the first error of the page, or None. `files` has the texts that `covey init` wrote."""
    for path, text in files.items():
        path.write_text(text)
    examples = []
    for line, name, block in blocks(page):
        if name not in (None, BOARD.name, SITE.name):
            (folder / name).write_text(block)
        elif SITE in files or name != SITE.name:
            examples.append((line, SITE if SITE in files and name != BOARD.name else BOARD, block))
    for line, path, block in examples:
        try:
            create_named_files(block)
            add(block, path)
            # `init --site` checks both files together.
            succeed(*["init", "--site", SITE, "--output", BOARD] if SITE in files else ["check", BOARD])
        except (AssertionError, tomllib.TOMLDecodeError) as error:
            return f"{page}:{line}: {error}"
    return None


def check_frost_alarm():
    BOARD.write_text(single_board[BOARD])
    frost = next(block for _, _, block in blocks(MANUAL / "Guides/Alarms.md") if '"frost"' in block)
    add(frost.replace("https://ntfy.sh", f"http://127.0.0.1:{free_port()}"), BOARD)
    command = shlex.split(re.search(r"mosquitto_pub .*", (MANUAL / "Start/FirstGateway.md").read_text())[0])
    topic, message = (command[command.index(flag) + 1] for flag in ("-t", "-m"))
    start_gateway(BOARD)
    broker.wait_for_subscriber("tele/+/SENSOR")
    broker.client.publish(topic, message.replace("21.5", "-3.5"), qos=1)
    until("the alarm begins", lambda: "frost" in covey("alarms", "--socket", folder / "covey.sock")[1])


def check_example_sites():
    """A board that has followed the tutorial can become the first board of each."""
    for name in "site", "greenhouse", "pump-house", "cold-store":
        BOARD.write_text(single_board[BOARD])
        for _, _, block in blocks(MANUAL / "Start/FirstGateway.md"):
            add(block, BOARD)
        shutil.copy(checkout / f"Config/{name}.toml", SITE)
        create_named_files(SITE.read_text())
        succeed("init", "--site", SITE, "--output", BOARD)


broker = Broker(port=1883)
succeed("init", "--yes", "--wait", "1", "--name", "north", "--broker", "mqtt://127.0.0.1:1883", "--output", BOARD)
add(f'gateway = {{ data_dir = "data", clock = "always" }}\nstorage.ring_size = "32 MiB"\napi.socket = "{folder}/covey.sock"', BOARD)
single_board = {BOARD: BOARD.read_text()}
SITE.write_text('[site]\nname = "farm"\naddress = "192.168.1.50"\n')
succeed("init", "--site", SITE, "--output", BOARD)
site = {path: path.read_text() for path in (BOARD, SITE)}

selected = [pathlib.Path(name) for name in sys.argv[2:]]
guides = sorted(page for part in ("Start", "Guides", "Operation") for page in (MANUAL / part).glob("*.md"))
pages = selected or [checkout / "README.md", checkout / "Deploy/proxy/README.md", *guides]
errors = [error for page in pages for files in (single_board, site) if (error := check_page(page, files))]
assert not errors, "\n" + "\n".join(errors)
if not selected:
    check_example_sites()
    check_frost_alarm()
print("passed")
