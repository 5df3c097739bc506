"""`covey site apply` accepts a site file of nearly 256 KiB, with and without --force."""

from devices import covey
from gateways import Gateway, folder, free_port

gateway = Gateway("north", f'[site]\n[cluster]\nlisten = "127.0.0.1:{free_port()}"')
for count, flags in (69, []), (70, ["--force"]):
    alarms = "".join(f'[[alarm]]\nname = "a{number}"\nseries = "d{number}/t"\nbelow = 2\n# {"x" * 3600}\n' for number in range(count))
    (folder / "site.toml").write_text(alarms)
    code, text = covey("site", "apply", "site.toml", "--socket", gateway.socket, *flags)
    assert code == 0, text
    assert len(gateway.get("/v1/rules")["alarms"]) == count
print("passed")
