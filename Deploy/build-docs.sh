#!/usr/bin/env bash
# Builds the DocC archives of the Swift libraries from their compiled modules. A warning, such as a broken link, is an error.
#
#   build-docs.sh BUILD-FOLDER OUTPUT-FOLDER      BUILD-FOLDER: as `swift build --show-bin-path` prints it
set -euo pipefail

usage="usage: build-docs.sh BUILD-FOLDER OUTPUT-FOLDER"
build=$(realpath "${1:?$usage}")
output=$(realpath -m "${2:?$usage}")
cd "$(dirname "$0")/.."

compiler=$("${SWIFT:-swift}" -print-target-info)
target=$(sed -nE 's/.*"triple": "(.*)".*/\1/p' <<<"$compiler")
tools=$(sed -nE 's/.*"runtimeResourcePath": "(.*)".*/\1/p' <<<"$compiler")/../../bin

# Loading a module needs the maps of the C modules that it imports. SwiftPM writes those that have none in their sources.
maps=()
while read -r map; do
    grep -q -- '-Swift\.h' "$map" || maps+=(-Xcc "-fmodule-map-file=$map")
done < <(find "$PWD/Sources/C" "$build/../../checkouts/"*/Sources "$build" -maxdepth 3 -name module.modulemap)

for module in SharedState StateRuntime StateNetwork StateSimulator; do
    symbols=$output/symbols/$module
    rm -rf "$symbols"
    mkdir -p "$symbols"
    "$tools/swift-symbolgraph-extract" -module-name "$module" -target "$target" -I "$build/Modules" "${maps[@]}" \
        -module-cache-path "$build/ModuleCache" -minimum-access-level public -emit-extension-block-symbols -skip-inherited-docs \
        -output-dir "$symbols"
    "$tools/docc" convert "Sources/State/$module/$module.docc" --additional-symbol-graph-dir "$symbols" --warnings-as-errors \
        --fallback-display-name "$module" --fallback-bundle-identifier "covey.$module" --output-path "$output/$module.doccarchive"
done
echo "To read one: python3 -m http.server --bind 127.0.0.1 --directory $output/StateRuntime.doccarchive"
echo "and open http://127.0.0.1:8000/documentation/stateruntime/"
