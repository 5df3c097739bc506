"""Starts the gateways of all Python tests and benchmarks. Importing it has no effect; gateways.py adds the usual setup of a test."""

import atexit
import http.client
import json
import os
import pathlib
import socket
import subprocess
import time
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

Result = TypeVar("Result")
reserved: list[socket.socket] = []


def free_port() -> int:
    """It stays bound, so that nothing else gets it. Servers share it by SO_REUSEADDR."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    reserved.append(holder)
    return int(holder.getsockname()[1])


def until(what: str, condition: Callable[[], Result]) -> Result:
    """Returns the first true result. The limit only ends a hang."""
    end, failure = time.monotonic() + 200, None
    while time.monotonic() < end:
        try:
            if result := condition():
                return result
        except OSError as error:
            failure = error
        time.sleep(0.1)
    raise TimeoutError(f"waited too long until {what}") from failure


def spawn(*command: object, **options: Any) -> subprocess.Popen[Any]:
    """Starts a process that is killed when the calling thread ends. The options are those of Popen."""
    process = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *map(str, command)], **options)
    atexit.register(process.wait)
    atexit.register(process.kill)
    return process


def launch(program: str, configuration: str | pathlib.Path, prefix: Sequence[object] = (), **options: Any) -> subprocess.Popen[Any]:
    """Starts a gateway without waiting for it. `prefix` is a command that runs it, such as `env` or `nsenter`."""
    return spawn(*prefix, os.path.abspath(program), "run", "--config", configuration, **options)


def local_connection(path: str | pathlib.Path) -> http.client.HTTPConnection:
    """Connects to the API on a Unix socket."""
    connection = http.client.HTTPConnection("127.0.0.1")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect(str(path))
    return connection


class Daemon:
    """A gateway with the program's own timers, as benchmarks need it. `settings` is TOML without [gateway] and [api]."""

    def __init__(self, folder: pathlib.Path, settings: str, name: str = "bench") -> None:
        self.configuration = folder / f"{name}.toml"
        self.data = folder / name
        self.socket = folder / f"{name}.sock"
        self.configuration.write_text(f"""
            gateway = {{ name = "{name}", data_dir = "{self.data}", clock = "always" }}
            api.socket = "{self.socket}"
            log.level = "error"
            {settings}""")

    def start(self, program: str, prefix: Sequence[object] = (), port: int | None = None) -> None:
        """Returns when the API answers, and a device listens on `port` if that is given."""
        def is_ready() -> bool:
            assert self.process.poll() is None, f"{program} does not start: exit code {self.process.returncode}"
            if port:
                socket.create_connection(("127.0.0.1", port)).close()
            return bool(self.get("/v1/version"))

        self.process = launch(program, self.configuration, prefix)
        until("the gateway answers", is_ready)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()

    def read(self, target: str, pause: float = 0) -> bytes:
        """Waits for `pause` seconds before it reads the body, as a slow client does."""
        connection = local_connection(self.socket)
        connection.request("GET", target)
        response = connection.getresponse()
        assert response.status == 200, response.read()
        if pause:
            time.sleep(pause)
        return response.read()

    def get(self, target: str) -> Any:
        return json.loads(self.read(target))
