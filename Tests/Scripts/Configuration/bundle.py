"""The file for a bug report has no secret that was written in a wrong place, and keeps ordinary words."""

import signal

import webhooks
from devices import covey
from gateways import Gateway, folder, free_port, until
from unattended import owner_status

echo_port = webhooks.serve(lambda _: (404, b"unknown key MARKER42"))
closed = free_port()


def bundle(name):
    (folder / "report.txt").unlink(missing_ok=True)
    assert "wrote report.txt" in covey("doctor", name, "--bundle", "report.txt")[1]
    return (folder / "report.txt").read_text()


NTFY = '[[notify]]\nname = "phone"\nservice = "ntfy"\n'
POSTGRES = '[[upload]]\nname = "db"\nsink = "postgres"\n'
MISTAKES = {
    "a URL without a scheme": f'{NTFY}url = "127.0.0.1/MARKER"',
    "an unquoted token": f'{NTFY}url = "http://127.0.0.1:{closed}/topic"\ntoken_file = tk_MARKER',
    "a token in place of its file": f'{NTFY}url = "http://127.0.0.1:{closed}/topic"\ntoken_file = "tk_MARKER"',
    "an unknown key": f'{NTFY}url = "http://127.0.0.1:{closed}/topic"\ntoken = "MARKER"',
    "a slash in a password": f'{POSTGRES}url = "postgresql://127.0.0.1:MARK/MARKER@127.0.0.1:{closed}/site"',
    "a command in one string": '[[device]]\nid = "script"\ndriver = "exec"\ncommand = ["absent-program --password MARKER"]',
}
leaks = {}
for mistake, text in MISTAKES.items():
    (folder / "wrong.toml").write_text(f'gateway.data_dir = "data"\napi.socket = "{folder}/absent.sock"\n{text}\n')
    if "MARK" in (report := bundle("wrong.toml")):
        leaks[mistake] = report
assert not leaks, leaks

north = Gateway("north", f"""
    [[notify]]
    name = "hook"
    url = "http://127.0.0.1:{echo_port}/"
    faults = false
    body = '{{"gateway":"{{{{gateway}}}}","text":"the device reports {{{{text}}}}","key":"MARKER42"}}'
    [[alarm]]
    name = "frost"
    series = "air/t"
    below = 0
    """)
north.send("air", t=-9)
until("the receiver has repeated the key", lambda: "MARKER42" in str(north.get("/v1/status")))

# The status keeps the faults of a refused file, whose secrets the corrected file no longer has.
correct = (folder / "north.toml").read_text()
(folder / "north.toml").write_text(f'{correct}\n{NTFY}url = "127.0.0.1/MARKER7"\n')
north.process.send_signal(signal.SIGHUP)
until("the reload is refused", lambda: "MARKER7" in str(owner_status(north)))
(folder / "north.toml").write_text(correct)

report = bundle("north.toml")
assert "MARK" not in report, report
for kept in "[gateway]", "[device]", 'id = "{device}"', "below = 0", "unknown key ***", "`url` ***", "readings":
    assert kept in report, (kept, report)
print("passed")
