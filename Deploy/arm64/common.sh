# Functions for the scripts in this folder. They must set $cache to the full path of a folder first.
repository=$(cd "$here/../.." && pwd -P)

fail() {
    echo "$(basename "$0"): $*" >&2
    exit 1
}

as_root() {
    if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi
}

# in_compiler COMMAND…: runs COMMAND in the compiler's root folder, with this repository as /covey and the cache as
# /cache. The mounts are in a namespace of their own and end with the command.
in_compiler() {
    share_git_settings
    as_root unshare --mount --propagation private "$here/enter.sh" "$cache" "$repository" "$@"
}

# Copies git's settings for mirrors and proxies on this machine, which Swift's packages need, too.
share_git_settings() {
    rm -f "$cache/gitconfig"
    touch "$cache/gitconfig"
    git config --get-regexp '^(url|https?)\.' 2>/dev/null | while read -r key value; do
        git config --file "$cache/gitconfig" --add "$key" "$value"
    done
    git config --file "$cache/gitconfig" safe.directory '*'
}

# write_package NAME [SWIFT…]: creates CACHE/NAME, a second package for these sources with its own build folder and
# pins, so that the working copy does not change. Additional lines of Swift may change the targets.
write_package() {
    folder_of_package=$cache/$1
    shift
    mkdir -p "$folder_of_package"
    for part in Sources Tests Benchmarks Deploy; do
        ln -sfn "/covey/$part" "$folder_of_package/$part"
    done
    { cat "$repository/Package.swift" && printf '%s\n' "$@"; } >"$folder_of_package/Package.swift.new"
    cmp -s "$folder_of_package/Package.swift.new" "$folder_of_package/Package.swift" ||
        cp "$folder_of_package/Package.swift.new" "$folder_of_package/Package.swift"
    [ ! -e "$repository/Package.resolved" ] || cp "$repository/Package.resolved" "$folder_of_package/Package.resolved"
}

swift_build() {
    package=/cache/$1
    shift
    in_compiler env COVEY_COMMIT="${COVEY_COMMIT:-}" \
        swift build --package-path "$package" --swift-sdks-path /cache/sdks --swift-sdk covey-arm64 -j "$(nproc)" "$@"
}

# emulate [QEMU-OPTION…] PROGRAM [ARGUMENT…]: replaces this shell with an arm64 program that uses the sysroot's
# libraries. Debian 13 also has the emulator under the shorter name.
emulate() {
    emulator=$(command -v qemu-aarch64-static || command -v qemu-aarch64) || fail "qemu-user-static is not installed"
    exec "$emulator" -L "$cache/sysroot" "$@"
}
