"""Runs snmpget and snmpwalk, and parses their output."""

import argparse
import asyncio
import contextlib
import os
import re

from ..model import MAX_DISCOVERED, Failure, Reading, read_secret
from .objects import UPTIME

ATTEMPTS = 3
MAX_OUTPUT_BYTES = 2**24
WALK_SECONDS = 600
# Numbers for OIDs and enumerations, and each text in hexadecimal on one line, so that no value can look like another line.
FORMAT = ["-On", "-Oe", "-Ox", "-OU", "-Ih", "-Ir", "--hexOutputLength=0"]
# No MIBs, no configuration of the machine or the user, and no files that net-snmp would write.
ENVIRONMENT = {"MIBS": "", "MIBDIRS": "/dev/null", "SNMPCONFPATH": os.path.dirname(__file__), "SNMP_PERSISTENT_DIR": "/dev/null", "LC_ALL": "C"}


def parse_text(digits: str) -> str:
    """Returns bytes that are no text, such as a MAC address, in hexadecimal."""
    content = bytes.fromhex(digits)
    text = content.removesuffix(b"\0").decode(errors="replace")
    return text.strip() if "\ufffd" not in text and re.sub("[\t\r\n]", "", text).isprintable() else content.hex(":")


def parse_value(text: str) -> Reading | None:
    """Returns None if the agent has no such value."""
    kind, _, rest = text.removeprefix("Opaque: ").partition(": ")
    if text.startswith(("No Such", "No more variables")):
        return None
    with contextlib.suppress(ValueError):
        match kind:
            case "INTEGER" | "Gauge32" | "UInteger32" | "Int64" | "UInt64":
                return Reading(int(rest))
            case "Counter32" | "Counter64":
                return Reading(int(rest), is_counter=True)
            case "Timeticks":
                return Reading(int(rest.partition(")")[0][1:]) / 100, "s")
            case "Float" | "Double":
                return Reading(float(rest))
            case "Hex-STRING":
                return Reading(parse_text(rest))
            case "IpAddress" | "OID":
                return Reading(rest.lstrip("."))
            case '""':
                return Reading("")
            case "NULL":
                return Reading()
    return Reading(error=f"the value is no number or text: {text[:40]}")


def parse_output(output: str) -> dict[str, Reading]:
    found = re.findall(r"^\.([\d.]+) = (.*)$", output, re.MULTILINE)
    return {oid: reading for oid, text in found if (reading := parse_value(text.strip()))}


class Client:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.place = "{}:{}".format(*options.host)
        self.version: str = options.version or ("3" if options.user else "2c")
        self.batch_size: int = options.per_request
        self.uses_bulk = self.version != "1"

    def clear_cache(self) -> None:
        self.batch_size = self.options.per_request
        self.uses_bulk = self.version != "1"

    def configuration(self) -> bytes:
        """The files are read for each request, so that a corrected password needs no restart."""
        options = self.options
        if self.version == "3":
            settings = {"defAuthType": options.authentication, "defPrivType": options.privacy}
            settings["defSecurityLevel"] = "authPriv" if options.privacy_file else "authNoPriv" if options.password_file else "noAuthNoPriv"
            quoted = {"defSecurityName": options.user, "defContext": options.context}
            for key, path in (("defAuthPassphrase", options.password_file), ("defPrivPassphrase", options.privacy_file)):
                quoted[key] = read_secret(path) if path else ""
                if path and len(quoted[key].encode()) < 8:
                    raise Failure(f"the password in {path} is too short: SNMP needs 8 characters or more")
        else:
            settings = {}
            quoted = {"defCommunity": read_secret(options.community_file) if options.community_file else "public"}
        settings |= {key: '"' + re.sub(r'["\\]', r"\\\g<0>", text) + '"' for key, text in quoted.items() if text}
        return "".join(f"{key} {text}\n" for key, text in settings.items()).encode()

    def explain(self, errors: str) -> Failure:
        options = self.options
        agent = f"the SNMP agent {self.place}"
        if "Timeout" in errors:
            # An agent does not answer a request with a wrong community, or one that it cannot decrypt.
            secret = f"the community in {options.community_file}" if options.community_file else "the community (--community-file)"
            if self.version == "3":
                secret = f"the cipher (--privacy) with its password in {options.privacy_file}" if options.privacy_file else "--user"
            return Failure(f"no answer from {agent} within {options.timeout:g} s: check the address, --version, and {secret}")
        if "Unknown host" in errors:
            return Failure(f"cannot find the address of {options.host[0]}: check the name, or use the IP address")
        if "Unknown user name" in errors:
            return Failure(f"{agent} refuses the login, as it has no user {options.user}: check --user")
        if "Authentication failure" in errors:
            return Failure(f"{agent} refuses the login of {options.user}: check --authentication, and the password in {options.password_file}")
        if "Decryption error" in errors:
            return Failure(f"{agent} refuses the login of {options.user}: check --privacy, and the password in {options.privacy_file}")
        if "authorizationError" in errors or "Unsupported security level" in errors:
            return Failure(f"{agent} refuses the login at this level of security: check --password-file, --privacy-file and the user's rights")
        return Failure(f"a request to {agent} has failed ({' '.join(errors.split())[:200]}): check the network and the agent's settings")

    async def run(self, program: str, arguments: list[str], seconds: float) -> tuple[int, str, str]:
        """Returns the exit code, the output and the errors."""
        timing = ["-r", str(ATTEMPTS - 1), "-t", f"{self.options.timeout / ATTEMPTS:.3f}"]
        with open(os.memfd_create("snmp.conf"), "wb", buffering=0) as configuration:
            configuration.write(self.configuration())
            try:
                process = await asyncio.create_subprocess_exec(
                    *(program, "-v", self.version, *FORMAT, *timing, *arguments),
                    stdin=configuration,
                    stdout=asyncio.subprocess.PIPE,
                    stderr=asyncio.subprocess.PIPE,
                    env={**ENVIRONMENT, "PATH": os.environ.get("PATH", os.defpath)},
                )
            except OSError as error:
                raise Failure(f"cannot start {program} ({error.strerror}): run sudo covey-adapter install snmp") from None
        try:
            async with asyncio.timeout(seconds):
                output, errors = await asyncio.gather(self.collect(process.stdout), self.collect(process.stderr))
                return await process.wait(), output, errors
        except TimeoutError:
            raise Failure(f"{program} for {self.place} has not ended within {seconds:g} s: select fewer values", reached=True) from None
        finally:
            if process.returncode is None:
                with contextlib.suppress(ProcessLookupError):
                    process.kill()
                await process.communicate()

    async def collect(self, stream: asyncio.StreamReader | None) -> str:
        content = bytearray()
        while stream and (chunk := await stream.read(2**16)):
            content += chunk
            if len(content) > MAX_OUTPUT_BYTES:
                raise Failure(f"the SNMP agent {self.place} sends too many values: give --below a longer OID", reached=True)
        return content.decode(errors="replace")

    async def get_batch(self, oids: list[str]) -> dict[str, Reading]:
        # snmpget repeats a request without each OID that the agent has refused.
        seconds = self.options.timeout * (len(oids) + 2) + 30
        code, output, errors = await self.run("snmpget", [f"udp:{self.place}", *(f".{oid}" for oid in oids)], seconds)
        if "Timeout" in errors and oids != [UPTIME]:
            # Agents drop an answer that is too large for them. This raises a failure if the agent is gone.
            await self.get_batch([UPTIME])
        elif code == 1 and "Too long" not in errors or "authorizationError" in errors:
            raise self.explain(errors)
        refused = re.findall(r"Reason: (.*)\nFailed object: \.(\S+)", errors)
        if not code or output or len(refused) == len(oids):
            unreadable = {oid: Reading(error=f"the agent cannot read {oid}: {reason}") for reason, oid in refused if "noSuchName" not in reason}
            return parse_output(output) | unreadable
        if len(oids) == 1:
            return {oids[0]: Reading(error=f"the agent cannot read {oids[0]}: {' '.join(errors.split())}")}
        # The request may be too large for the device. `--per-request` starts with smaller ones.
        half = len(oids) // 2
        self.batch_size = min(self.batch_size, half)
        return await self.get(oids[:half]) | await self.get(oids[half:])

    async def get(self, oids: list[str]) -> dict[str, Reading]:
        """The result lacks the OIDs that the agent does not have."""
        readings: dict[str, Reading] = {}
        while oids:
            size = self.batch_size
            readings |= await self.get_batch(oids[:size])
            oids = oids[size:]
        return readings

    async def walk(self, root: str) -> dict[str, Reading]:
        target = [f"udp:{self.place}", f".{root}"]
        if self.uses_bulk:
            code, output, errors = await self.run("snmpbulkwalk", [f"-Cr{min(self.batch_size, 10)}", *target], WALK_SECONDS)
        # Some agents refuse GETBULK, or drop its answer.
        if not self.uses_bulk or code == 2 or "Timeout" in errors:
            code, output, errors = await self.run("snmpwalk", target, WALK_SECONDS)
            self.uses_bulk = self.uses_bulk and code != 0
        if code:
            raise self.explain(errors)
        readings = parse_output(output)
        if len(readings) > MAX_DISCOVERED:
            raise Failure(f"the SNMP agent {self.place} has over {MAX_DISCOVERED} values below {root}: give --below a longer OID", reached=True)
        return readings
