"""record_release.py PROGRAM NAME: records the transcript of a release, and prints how it differs from those on record."""

import sys

import behaviours
import transcripts

transcript = behaviours.observe()
for name, earlier in transcripts.recorded().items():
    lines = transcripts.differences(earlier, transcript).values()
    print(f"{len(lines)} differences from the record of {name}", *lines, sep="\n")
transcripts.write(sys.argv[2], transcript)
