#!/bin/sh
# Makes the files of a release: both packages, the index that makes their folder an apt repository, and SHA256SUMS.
#
#   dist.sh AMD64-PROGRAM ARM64-PROGRAM FOLDER [KEY]
#
# FOLDER is replaced, and exists afterwards only if it is complete. KEY is that of repository.sh.
set -eu

usage="usage: dist.sh AMD64-PROGRAM ARM64-PROGRAM FOLDER [KEY]"
amd64=${1:?$usage}
arm64=${2:?$usage}
folder=${3:?$usage}
here=$(dirname "$0")

fail() {
    echo "dist.sh: $*" >&2
    exit 1
}

rm -rf "$folder" "$folder.new"
number=$("$amd64" --version)
# Otherwise the release of a mistyped tag would get packages of a development version.
for tag in $(git tag --points-at HEAD --list 'v*'); do
    [ "$tag" = "v$number" ] || fail "the commit has the tag $tag, but its program has the version $number"
done

mkdir -p "$folder.new"
"$here/build.sh" "$amd64" "$folder.new"
"$here/build.sh" "$arm64" "$folder.new" "$amd64"
for architecture in amd64 arm64; do
    [ -n "$(find "$folder.new" -name "covey_*_$architecture.deb")" ] || fail "there is no package for $architecture"
done
"$here/repository.sh" "$folder.new" "${4:-}"
sums=$(cd "$folder.new" && sha256sum -- *)
echo "$sums" >"$folder.new/SHA256SUMS"
mv "$folder.new" "$folder"
ls -l "$folder"
