"""A card for a case of cases.py: ext4 in memory, which can be full or read-only."""

import pathlib
import subprocess

from cases import shell

CARD = pathlib.Path("/var/lib/covey")
DATA = CARD / "data"
# The user of the reserved blocks. They stay reserved, so a gateway gains no space by deleting a file of its own.
FILLER = 65534
# The words before a gateway. Root could otherwise use the reserved blocks.
WITHOUT_RESERVE = ["setpriv", "--bounding-set=-sys_resource"]


def insert(contents=None):
    """Mounts a new card. Its data directory is a copy of the folder `contents`."""
    # The index needs 256 MiB of free space.
    shell(f"""truncate -s 480M {CARD}.img
        mkfs.ext4 -q -b 4096 -m 20 -N 512 -E lazy_journal_init=1 {CARD}.img
        mount --mkdir -o loop,noinit_itable,resuid={FILLER},resgid={FILLER} {CARD}.img {CARD}
        install -d -o {FILLER} {CARD}/filler""")
    if contents:
        copy(contents, DATA)


def copy(source, target):
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


class FullCard:
    def fail(self, is_in_use):
        # A ring has all its blocks from the start, which a sparse copy has not.
        shell(f"fallocate -l {(DATA / 'ring').stat().st_size} {DATA}/ring; sync -f {CARD}")
        filling = subprocess.run(["fallocate", "-l", "1G", CARD / "filler/zeros"], user=FILLER, capture_output=True, text=True)
        assert "No space left" in filling.stderr, filling.stderr
        expect_no_write("No space left")

    def recover(self):
        shell(f"rm {CARD}/filler/zeros; sync -f {CARD}")


class ReadOnlyCard:
    """Linux does not remount a file system whose files are open for writing. Immutable files refuse each write too, also open ones."""

    def fail(self, is_in_use):
        self.is_immutable = is_in_use
        if not is_in_use:
            shell(f"mount -o remount,ro {CARD}")
            return expect_no_write("Read-only file system")
        # The folders come first, so that no file appears or vanishes meanwhile.
        shell(f"find {DATA} -type d -exec chattr +i {{}} +; chattr -R +i {DATA}")
        expect_no_write("Operation not permitted")

    def recover(self):
        if not self.is_immutable:
            return shell(f"mount -o remount,rw {CARD}")
        shell(f"find {DATA} -type f -exec chattr -i {{}} +; find {DATA} -type d -exec chattr -i {{}} +")


def expect_no_write(words):
    probe = DATA / "probe"
    writing = subprocess.run([*WITHOUT_RESERVE, "dd", "if=/dev/zero", f"of={probe}", "count=1", "conv=fsync"], capture_output=True, text=True)
    assert words in writing.stderr, f"the card still accepts writes: {writing.stderr}"
    if probe.exists():
        probe.unlink()
