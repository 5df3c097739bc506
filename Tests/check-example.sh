#!/usr/bin/env bash
# Runs the example as a user of the libraries would: outside the checkout, with Covey from a git URL.
set -euo pipefail

cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A repository with the files as they are now, committed or not.
git init --quiet --initial-branch main "$work/covey"
cp -r Package.swift Sources Tests Benchmarks "$work/covey"
git -C "$work/covey" add .
git -C "$work/covey" -c user.name=Tests -c user.email=tests@localhost -c commit.gpgsign=false commit --quiet --message Sources
mkdir "$work/example"
cp -r Examples/LamportRegister/{Package.swift,Sources} "$work/example"

COVEY_URL=file://$work/covey "${SWIFT:-swift}" run --quiet --package-path "$work/example" | tee "$work/output"
grep -qx 'correct model: no violation' "$work/output"
grep -q '^planted bug: seed [0-9]* violates a write takes effect' "$work/output"
