"""The Makefile's packages are installed with their services stopped and disabled. Without apt, the missing ones are named.

apt and dpkg are real. They work on overlays of the machine's folders, with a repository that has only the test's packages.
"""

import hashlib
import pathlib
import shutil
import subprocess
import tempfile

INSTALL = pathlib.Path(__file__).resolve().parents[3] / "Deploy/install-packages.sh"
temporary = tempfile.TemporaryDirectory(prefix="covey-packages-")
folder = pathlib.Path(temporary.name)


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


def add_package(name):
    """Its script enables and starts the service with the commands that debhelper uses."""
    control = f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: Covey\nDescription: a service\n"
    write(folder / name / "DEBIAN/control", control)
    write(folder / name / f"usr/lib/systemd/system/{name}.service", "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n")
    write(folder / name / "DEBIAN/postinst", f"#!/bin/sh\ndeb-systemd-helper enable {name}.service\ndeb-systemd-invoke start {name}.service\n")
    archive = folder / f"{name}.deb"
    subprocess.run(["dpkg-deb", "--build", folder / name, archive], check=True)
    digest = hashlib.sha256(archive.read_bytes()).hexdigest()
    with (folder / "Packages").open("a") as index:
        index.write(f"{control}Filename: ./{archive.name}\nSize: {archive.stat().st_size}\nSHA256: {digest}\n\n")


def install_with_services():
    """Returns the services that were to be started, and those that are enabled. Debian asks policy-rc.d before each start."""
    add_package("covey-owners")
    add_package("covey-needed")
    script = f"""
        for path in /etc /usr /var; do
            mkdir -p upper$path work$path
            mount -t overlay -o lowerdir=$path,upperdir=upper$path,workdir=work$path overlay $path
        done
        mount -t tmpfs run /run
        rm -rf /etc/apt/sources.list.d /etc/apt/apt.conf.d /var/lib/apt/lists/*
        echo 'deb [trusted=yes] file:{folder} ./' >/etc/apt/sources.list
        printf '#!/bin/sh\\necho $1 >>{folder}/started\\nexit 101\\n' >/usr/sbin/policy-rc.d
        chmod +x /usr/sbin/policy-rc.d
        dpkg --install covey-owners.deb
        ./install-packages.sh covey-owners covey-needed
        test -e /usr/lib/systemd/system/covey-needed.service
        ls /etc/systemd/system/multi-user.target.wants | grep -e covey-owners -e covey-needed >enabled"""
    # The checkout may be below one of the overlays.
    shutil.copy(INSTALL, folder)
    subprocess.run(["unshare", "--mount", "sh", "-ec", script], cwd=folder, check=True)
    return (folder / "started").read_text().split(), (folder / "enabled").read_text().split()


def run_without_apt(*packages):
    tools = folder / "tools"
    tools.mkdir(exist_ok=True)
    for tool in "grep", "uname":
        shutil.copy(shutil.which(tool), tools)
    return subprocess.run([INSTALL, *packages], env={"PATH": str(tools)}, capture_output=True, text=True)


started, enabled = install_with_services()
assert started == enabled == ["covey-owners.service"], (started, enabled)

assert run_without_apt("mosquitto", "libmosquitto-dev").returncode == 0
refusal = run_without_apt("mosquitto", "covey-needed")
assert refusal.returncode == 1 and "missing: covey-needed\n" in refusal.stderr, refusal
print("passed")
