"""covey state lock and the children of its program, with and without a terminal."""

import os
import pathlib
import pty
import signal
import subprocess

from gateways import Gateway, folder, program, start, until

gateway = Gateway("north", '[[state]]\nname = "jobs"\nmodel = "linearizable"\n')
# The child of the script ignores SIGTERM, and ends when the file `go` appears.
(folder / "job.sh").write_text("""sh -c 'trap "" TERM; echo $$ >next; mv next child; until [ -e go ]; do sleep 0.05; done' &\nwait\n""")


def lock(key, *words, **options):
    return start(program, "state", "lock", "jobs", key, "--socket", gateway.socket, *words, **options)


def start_job(key, lease, stdin):
    for name in "child", "go":
        (folder / name).unlink(missing_ok=True)
    holder = lock(key, "--for", lease, "--", "sh", "job.sh", stdin=stdin)
    return holder, until("the child runs", lambda: int((folder / "child").read_text()))


def runs(process):
    return pathlib.Path(f"/proc/{process}").exists() and ") Z " not in pathlib.Path(f"/proc/{process}/stat").read_text()


def waiters(key):
    return (gateway.get(f"/v1/state/jobs/{key}%20(waiting)")["value"] or "").split()


for index, stdin in enumerate([subprocess.DEVNULL, pty.openpty()[1]]):
    holder, child = start_job(f"killed-{index}", "20s", stdin)
    holder.kill()
    until("the child has ended with the command", lambda child=child: not runs(child))

    holder, child = start_job(f"guard-{index}", "20s", stdin)
    os.kill(int(subprocess.check_output(["pgrep", "-P", str(holder.pid)])), signal.SIGKILL)
    assert holder.wait() == 128 + signal.SIGKILL and not runs(child)

# The script ends at SIGTERM, but the lock is held until its child has ended. A waiter outlasts a restart of the gateway.
holder, child = start_job("slow", "10min", subprocess.DEVNULL)
holder.terminate()
assert lock("slow", "--timeout", "0s", "--", "touch", "early").wait() == 1 and not (folder / "early").exists()
waiter = lock("slow", "--", "test", "!", "-e", f"/proc/{child}")
until("it waits", lambda: waiters("slow"))
gateway.stop()
gateway.start()
assert holder.poll() is None and waiter.poll() is None
until("the bucket answers", lambda: waiters("slow"))
(folder / "go").touch()
assert (holder.wait(), waiter.wait()) == (128 + signal.SIGTERM, 0)

holder, child = start_job("lost", "5s", pty.openpty()[1])
gateway.kill()
assert holder.wait() == 1 and not runs(child)
print("passed")
