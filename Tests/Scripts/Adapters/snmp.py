"""covey-adapter snmp, with Debian's snmpd: alone, and in a site of two gateways."""

import shutil
import subprocess

from adapters import COUNTERPARTS, PATIENT, Adapter, command, current, failure, has_condition, kill_reader, start_site, table
from devices import expect
from gateways import folder, free_port, start, until

host = f"127.0.0.1:{free_port()}"
PRIVATE = "1.3.6.1.4.1.8072.9999"
SECRETS = {"community": "#plant room", "password": 'pass "word" #1', "privacy": "back\\slash 2", "wrong": "not the right one"}
for name, secret in SECRETS.items():
    (folder / name).write_text(secret + "\n")
community = ["--community-file", folder / "community"]
login = ["--user", "covey", "--authentication", "SHA-256", "--password-file", folder / "password", "--privacy-file", folder / "privacy"]


def start_agent(rows, more=""):
    """`rows` has the key and the value of each row of a table, in the order of their indexes."""
    for index, (key, value) in enumerate(rows, 1):
        more += f"\noverride .{PRIVATE}.4.1.{index} octet_str {key}\noverride .{PRIVATE}.4.2.{index} integer {value}"
    (folder / "agent.conf").write_text((COUNTERPARTS / "snmpd.conf").read_text() + more + "\n")
    log = folder / "snmpd.log"
    log.write_text("")
    environment = ["env", "MIBS=", f"SNMP_PERSISTENT_DIR={folder}/snmpd"]
    agent = start(*environment, "/usr/sbin/snmpd", "-f", "-C", "-c", "agent.conf", "-I", "-smux", "-Lf", log, f"udp:{host}")
    until("the agent runs", lambda: "NET-SNMP version" in log.read_text())
    return agent


agent = start_agent([("cellar", 11), ("attic", 22), ("twin", 1), ("twin", 2)])
by_key = [f"--point={key}={PRIVATE}.4.2[{PRIVATE}.4.1={key}]" for key in ("cellar", "twin", "garage")]
selection = [*by_key, f"--point=gone={PRIVATE}.9.0", "--point=typo=sysUpTime.0", f"--point=starts=.{PRIVATE}.3.0"]
for version in (["--version", "1", *community], community, login):
    listed = table("snmp", host, *version)
    assert listed["battery_voltage"][:2] == ["54.6", "V"] and listed["input_voltage_l1"][:2] == ["231", "V"], listed
    assert listed["uptime"][1] == "s" and listed["lo.status"] == ["1", "good", "1.3.6.1.2.1.2.2.1.8[ifName=lo]"], listed
    assert "bad" in listed["time_on_battery"] and listed["battery_temperature"][:3] == ["-1", "°C", "good"], listed
    # Version 1 has no counters of 64 bits.
    assert listed["lo.received"][-1].startswith("1.3.6.1.2.1.2.2.1.10[" if "1" in version else "1.3.6.1.2.1.31.1.1.1.6["), listed
    adapter = Adapter("snmp", host, *version, *selection, *PATIENT)
    read = adapter.points()
    adapter.stop()
    assert read["cellar"]["value"] == 11 and read["starts"] == {"value": 7, "quality": "good", "kind": "counter"}, read
    for name, text in {"twin": "2 rows have", "garage": "has no row", "gone": "the agent has no", "typo": "is no OID"}.items():
        assert text in read[name]["error"], read
listed = table("snmp", host, *community, "--below", PRIVATE)
assert [listed[f"{PRIVATE}.{number}.0"][0] for number in (1, 2, 3)] == ["-215", "Kühlraum", "7"], listed

wrong = folder / "wrong"
for options, text in [
    (["--community-file", wrong, "--timeout", "0.3"], f"the community in {wrong}"),
    ([*login, "--password-file", wrong, *PATIENT], f"refuses the login of covey: check --authentication, and the password in {wrong}"),
    ([*login, "--user", "other", *PATIENT], "has no user other"),
    ([*login[:-2], *PATIENT], "level of security"),
    (["--community-file", folder / "absent"], "cannot read"),
]:
    output = failure("snmp", host, *options)
    assert text in output and SECRETS["wrong"] not in output, output

# No process gets a secret in its arguments or its environment.
trace = ["strace", "--follow-forks", "--seccomp-bpf", "--trace=execve", "--no-abbrev", "--string-limit=999", "--output", folder / "trace"]
subprocess.run([*trace, *command("snmp", host, *login, *PATIENT, "--list")], check=True, stdout=subprocess.DEVNULL)
traced = (folder / "trace").read_text()
assert "snmpget" in traced and 'word\\" #1' not in traced and "slash 2" not in traced

# A board without net-snmp. The same process reads once the programs are there.
(folder / "bin").mkdir()
for name in ("dirname", "readlink", "sleep"):
    (folder / "bin" / name).symlink_to(shutil.which(name))
adapter = Adapter("snmp", host, *community, *PATIENT, variable=f"PATH={folder}/bin")
line = adapter.line()
assert line["reached"] is False and "sudo covey-adapter install snmp" in line["error"], line
for name in ("snmpbulkwalk", "snmpwalk", "snmpget"):
    (folder / "bin" / name).symlink_to(shutil.which(name))
assert adapter.points()["battery_charge"]["value"] == 97
adapter.stop()

points = [by_key[0], "--point=charge=1.3.6.1.2.1.33.1.2.4.0", f"--point=gone={PRIVATE}.9.0"]
gateway = kill_reader(start_site("ups", "snmp", host, *login, *points, "--timeout", "1"), "ups/charge")
expect(gateway, {"ups/charge": (97, "%"), "ups/cellar": 11})
agent.kill()
agent.wait()
until("the silence is a condition", lambda: has_condition(gateway, f"no answer from the SNMP agent {host}"))
# After its restart the agent has other numbers for its rows.
agent = start_agent([("attic", 22), ("cellar", 12)])
until("the row is found again", lambda: current(gateway, "ups/cellar").get("value") == 12)
until("the condition ends", lambda: not has_condition(gateway, "the SNMP agent"))
gateway.stop()

# An agent with small packets answers tooBig, or drops its answer.
agent.kill()
agent.wait()
agent = start_agent([(f"{number:0100}", number) for number in range(20)], "[snmp] sendMessageMaxSize 500")
adapter = Adapter("snmp", host, *community, "--below", f"{PRIVATE}.4", "--timeout", "1")
until("all values are read", lambda: [point.get("quality") for point in adapter.points().values()] == ["good"] * 40)
adapter.stop()
print("passed")
