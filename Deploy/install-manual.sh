#!/bin/sh
# Installs the manual. Its files keep their paths in the repository, so that the links between them work.
#
#   install-manual.sh FOLDER
set -eu

folder=$(realpath --canonicalize-missing "${1:?usage: install-manual.sh FOLDER}")
cd "$(dirname "$0")/.."

find README.md CHANGELOG.md CONTRIBUTING.md Config/covey.toml Config/site.toml Config/greenhouse.toml Config/pump-house.toml \
    Config/cold-store.toml Deploy/README.md Deploy/monitoring Deploy/proxy Documentation Sources/State/*/*.docc \
    -type f ! -name '*.sh' -exec install -D -m 644 {} "$folder/{}" ';'
# That link works only on GitHub.
sed -i 's|\[\([^]]*\)\](\.\./\.\./releases)|\1|' "$folder/README.md"
