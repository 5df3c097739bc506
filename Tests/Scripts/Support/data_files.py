"""The list of `covey reference files`, and what can happen to a file on a card."""

import os
import random
import re
import subprocess

from gateways import program

PAGE = 4096
COMPANION = re.compile(r"(\.copy)?(\.damaged-\d+)?(-wal)?(\.new)?$")


def patterns():
    result = subprocess.run([program, "reference", "files"], capture_output=True, text=True)
    found = re.findall(r"^\| `([^`]+)` \|", result.stdout, re.MULTILINE)
    assert found, f"covey reference files lists no file: {result.stderr}"
    return found


def matches(pattern, path):
    return re.fullmatch("[^/]*".join(map(re.escape, pattern.split("*"))), path)


def original(path):
    """Returns the file to which a copy, a write-ahead log, an unfinished file or a damaged original belongs."""
    return COMPANION.sub("", path, count=1)


def paths(data):
    return sorted(str(path.relative_to(data)) for path in data.rglob("*") if not path.is_dir())


def unlisted(data, listed):
    return [path for path in paths(data) if not any(matches(pattern, original(path)) for pattern in listed)]


def used_pages(contents):
    return [start for start in range(0, len(contents), PAGE) if contents[start : start + PAGE].strip(b"\0")]


def choose_page(path, contents, chance):
    """Returns the start of a used page. In the ring, most of them belong to the filler, so small commits get half of the chances."""
    pages = used_pages(contents)
    pages = pages[1:] or pages
    if path.name == "ring" and chance.random() < 0.5:
        pages = [start for start in pages if contents[start : start + PAGE].count(0) > PAGE // 4]
    return chance.choice(pages)


def overwrite(path, start, new):
    with path.open("r+b") as file:
        file.seek(start)
        file.write(new)


def zero_page(path, start):
    overwrite(path, start, bytes(min(PAGE, path.stat().st_size - start)))
    return f"at byte {start}"


def flip_bit(path, chance):
    contents = path.read_bytes()
    start = choose_page(path, contents, chance)
    places = [start + place for place, byte in enumerate(contents[start : start + PAGE]) if byte]
    if contents.startswith(b"SQLite format 3"):
        # A page's header has the start of its records. The bytes before them may be left over from deleted ones.
        header = start or 100
        places = [place for place in places if place >= start + int.from_bytes(contents[header + 5 : header + 7])] or places
    place = chance.choice(places)
    bit = chance.randrange(8)
    overwrite(path, place, bytes([contents[place] ^ 1 << bit]))
    return f"bit {bit} of byte {place}"


def kinds_of_damage(path):
    """Returns the names for `damage`. The number at the end of a name is a seed."""
    pages = len(used_pages(path.read_bytes()))
    if not pages:
        return ["remove"]
    seeds = range(1, 1 + {"ring": 10, "statistics.db": 4}.get(path.name, 1))
    return ["remove", "empty", "truncate", "zero-first", *(f"zero-{seed}" for seed in seeds if pages > 1), *(f"flip-{seed}" for seed in seeds)]


def damage(path, kind):
    """Returns the place of the damage, if it has one. COVEY_DAMAGE_SEED selects other places."""
    chance = random.Random(f"{os.environ.get('COVEY_DAMAGE_SEED', '')} {kind} {path.name}")
    match kind.split("-"):
        case ["remove"]:
            return path.unlink()
        case ["empty"]:
            return os.truncate(path, 0)
        case ["truncate"]:
            used = min(path.stat().st_size, used_pages(path.read_bytes())[-1] + PAGE)
            return os.truncate(path, used // 2)
        case ["zero", "first"]:
            return zero_page(path, 0)
        case ["zero", _]:
            return zero_page(path, choose_page(path, path.read_bytes(), chance))
        case ["flip", _]:
            return flip_bit(path, chance)
    raise ValueError(kind)
