"""`covey check` as root names a file that the gateway's user cannot read."""

import os
import shutil

from devices import covey
from gateways import Gateway, folder

NOBODY = 65534
assert os.geteuid() == 0, "this test needs root"
north = Gateway("north", 'read_token_file = "read"\n[[device]]\nid = "well"\ndriver = "simulated"\nrules.total = { name = "Cold water" }')
# The owner of the socket is the user of the running gateway.
shutil.chown(north.socket, NOBODY, NOBODY)

(folder / "read").chmod(0o644)
assert "no errors" in covey("check", "north.toml")[1]
(folder / "read").chmod(0o600)
code, output = covey("check", "north.toml")
assert code == 0 and "no errors" not in output and f"cannot read {folder}/read: sudo chown" in output, output
print("passed")
