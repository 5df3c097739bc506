"""Reads, writes and compares transcripts. Tests/Releases/README.md describes them."""

import fnmatch
import json
import tomllib

from gateways import checkout

RELEASES = checkout / "Tests/Releases"


def text(value):
    return json.dumps(value, ensure_ascii=False, sort_keys=True)


def recorded():
    """The transcript of each release, by its name."""
    return {path.stem: json.loads(path.read_text()) for path in sorted(RELEASES.glob("transcripts/*.json"))}


def write(name, transcript):
    lines = [f"{text(key)}: {text(value)}" for key, value in sorted(transcript.items())]
    (RELEASES / f"transcripts/{name}.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")


def differences(earlier, later):
    """A line for each key that differs. Accepting a file that was refused is no difference, nor is a history that a release lacks."""
    if not any(key.startswith("history ") for key in earlier):
        later = {key: value for key, value in later.items() if not key.startswith("history ")}
    return {
        key: f"{key}\n  was {text(earlier.get(key))}\n  now {text(later.get(key))}"
        for key in sorted(earlier.keys() | later.keys())
        if text(earlier.get(key)) != text(later.get(key)) and not (key.startswith("example ") and later.get(key) == 0)
    }


def complaints(transcript):
    """The differences from the releases that are not listed, and the listed ones that do not occur."""
    releases, found = recorded(), []
    assert releases
    entries = tomllib.loads((RELEASES / "differences.toml").read_text())["difference"]
    for name, earlier in releases.items():
        unlisted = differences(earlier, transcript)
        for entry in filter(lambda entry, name=name: name in entry["from"], entries):
            assert entry["reason"]
            for pattern in entry["keys"]:
                keys = fnmatch.filter(unlisted, pattern)
                if not keys:
                    found.append(f"{name}: differences.toml lists {pattern}, which does not differ")
                for key in keys:
                    permitted = [json.loads(entry["now"])] if "now" in entry else [other.get(key) for other in releases.values()]
                    if text(transcript.get(key)) in map(text, permitted):
                        del unlisted[key]
        found += [f"{name}: {line}" for line in unlisted.values()]
    return found
