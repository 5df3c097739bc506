#!/bin/sh
# Creates a Python environment, once: Debian's packages, and from PyPI what Debian lacks.
#
#   install-python.sh FOLDER [REQUIREMENTS]      default: those of Tests/Counterparts
set -eu

folder=${1:?usage: install-python.sh FOLDER [REQUIREMENTS]}
requirements=${2:-$(dirname "$0")/../Counterparts/requirements.txt}

cmp -s "$requirements" "$folder/requirements.txt" && exit
/usr/bin/python3 -m venv --system-site-packages "$folder"
"$folder/bin/pip" install --quiet --no-compile --no-deps --use-pep517 --requirement "$requirements"
cp "$requirements" "$folder/requirements.txt"
