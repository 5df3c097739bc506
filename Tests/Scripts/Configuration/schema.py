"""Checks the JSON Schema of the configuration with a real validator.

    schema.py PROGRAM
"""

import json
import pathlib
import re
import subprocess
import sys
import tomllib

import jsonschema

schema = json.loads(subprocess.check_output([sys.argv[1], "reference", "schema"]))
jsonschema.Draft7Validator.check_schema(schema)
validator = jsonschema.Draft7Validator(schema)

sample = (pathlib.Path(__file__).resolve().parents[3] / "Config/covey.toml").read_text()
validator.validate(tomllib.loads(re.sub(r"^#(?=[\[a-z])", "", sample, flags=re.MULTILINE)))

upload = "[[upload]]\nname = 'u'\nsink = 'file'\n"
validator.validate(tomllib.loads(upload + "path = 'f'"))
for mistake in [
    "[gatway]",
    "[storage]\nacks = 0",
    "[log]\nlevel = 'loud'",
    upload,
    upload + "path = 'f'\ngzip = true",
    "[[device]]\nid = 'd'\ndriver = 'system'\nrules.t = { scal = 2 }",
    "[[notify]]\nname = 'n'",
]:
    assert not validator.is_valid(tomllib.loads(mistake)), mistake
print("passed")
