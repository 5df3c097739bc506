#!/usr/bin/env bash
# Runs the examples and the samples of the DocC pages as a user of the libraries would: outside the checkout, with Covey from a git URL.
set -euo pipefail

cd "$(dirname "$0")/.."
work=$(mktemp -d)
declare -A workers=()
trap 'kill -9 "${workers[@]}" 2>/dev/null || true; rm -rf "$work"' EXIT

fail() {
    echo "check-example.sh: $*" >&2
    tail -n 20 "$work"/*.log >&2
    exit 1
}

# A repository with the files as they are now, committed or not, and the tag of their version.
git init --quiet --initial-branch main "$work/covey"
cp -r Package.swift Sources Tests Benchmarks "$work/covey"
git -C "$work/covey" add .
git -C "$work/covey" -c user.name=Tests -c user.email=tests@localhost -c commit.gpgsign=false commit --quiet --message Sources
git -C "$work/covey" -c tag.gpgsign=false tag "v$(sed -nE 's/.*programVersion = "(.*)"/\1/p' Sources/Daemon/GatewaySetup/Version.swift)"
export COVEY_URL=file://$work/covey

# build PACKAGE: into one folder, so that the libraries are compiled once.
build() {
    "${SWIFT:-swift}" build --quiet --package-path "$work/$1" --scratch-path "$work/build" --disable-index-store -Xswiftc -gnone \
        >"$work/build.log" 2>&1 || { cat "$work/build.log" >&2 && exit 1; }
}
programs=$work/build/debug

for example in LamportRegister Worker; do
    mkdir "$work/$example"
    cp -r "Examples/$example"/{Package.swift,Sources} "$work/$example"
done

build LamportRegister
"$programs/lamport-register" | tee "$work/lamport.log"
grep -qx 'correct model: no violation' "$work/lamport.log"
grep -q '^planted bug: seed [0-9]* violates a write takes effect' "$work/lamport.log"

# The Swift blocks of a page, except a manifest, become one more program in the package of the worker.
samples=()
for page in Sources/State/*/*.docc/*.md; do
    code=$(awk '/^```/ { inside = $0 == "```swift"; next } /swift-tools-version/ { inside = 0 } inside' "$page")
    [ -n "$code" ] || continue
    sample=Sample$(basename "$page" .md)
    samples+=("$sample")
    mkdir "$work/Worker/Sources/$sample"
    echo "$code" >"$work/Worker/Sources/$sample/main.swift"
    products=$(sed -nE 's/^import (S(haredS)?tate[A-Za-z]*)$/.product(name: "\1", package: "covey"),/p' <<<"$code" | sort -u)
    echo "package.targets.append(.executableTarget(name: \"$sample\", dependencies: [$products]))" >>"$work/Worker/Package.swift"
done
build Worker
for sample in "${samples[@]}"; do
    (cd "$work" && timeout 120 "$programs/$sample") >"$work/$sample.log" 2>&1 || fail "$sample has failed"
    sed -nE 's|.*// Prints "(.*)"$|\1|p' "$work/Worker/Sources/$sample/main.swift" | diff - "$work/$sample.log" ||
        fail "$sample does not print what its comments say"
done
echo "${#samples[@]} pages with samples run as they say"

# await PATTERN NAME…: prints the name of the first of these workers whose log has the pattern.
await() {
    local pattern=$1 name
    shift
    for _ in {1..600}; do
        for name in "$@"; do
            if grep -q "$pattern" "$work/$name.log"; then echo "$name" && return; fi
        done
        sleep 0.1
    done
    fail "none of $* has printed: $pattern"
}

(umask 077 && openssl rand -hex 32 >"$work/cluster.key")
for name in a b c; do
    mkfifo "$work/$name.input"
    (cd "$work" && exec "$programs/worker" "$name" <>"$name.input" >"$name.log" 2>&1) &
    workers[$name]=$!
    disown
    touch "$work/$name.log"
done
first=$(await 'job 3:' a b c)
others=()
for name in a b c; do [ "$name" = "$first" ] || others+=("$name"); done
echo "water the beds" >"$work/${others[0]}.input"
await 'job [0-9]*: water the beds' "$first" >/dev/null
if grep -q job "$work/${others[0]}.log" "$work/${others[1]}.log"; then fail "two processes work"; fi
kill -9 "${workers[$first]}"
second=$(await 'job [0-9]*: water the beds' "${others[@]}")
if grep -ho 'job [0-9]*' "$work"/[abc].log | sort | uniq -d | grep .; then fail "a job was done twice"; fi
echo "worker $first was killed, and $second goes on with its settings"
