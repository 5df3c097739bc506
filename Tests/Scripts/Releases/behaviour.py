"""The program behaves like each release, except for the listed differences."""

import behaviours
import transcripts

complaints = transcripts.complaints(behaviours.observe())
assert not complaints, "\n" + "\n".join(complaints)
print("passed")
