#!/bin/sh
# Prints a folder with the arm64 libraries of this machine's Debian, and makes it once, below build/.
# It also has two small programs: tools/cc compiles for arm64, and tools/pkg-config finds these libraries.
set -eu
cd "$(dirname "$0")/../.."
root=$PWD/build/portable/arm64-root
suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
packages=$({ grep '^lib' packages/build.txt && echo libcmocka-dev; } | xargs)

tool() {
    printf '#!/bin/sh\n%s "$@"\n' "$2" >"$root/tools/$1"
    chmod 755 "$root/tools/$1"
}

tests/install-packages.sh packages/build.txt packages/arm64.txt >&2
if ! grep -qsxF "$root $suite $packages" "$root/complete"; then
    # shellcheck disable=SC2086 # A list of names, to be split.
    tests/portable/unpack.sh "$root" "$suite" arm64 $packages
    mkdir "$root/tools"
    tool cc "exec aarch64-linux-gnu-gcc --sysroot='$root'"
    tool pkg-config "PKG_CONFIG_SYSROOT_DIR='$root' \
PKG_CONFIG_LIBDIR='$root/usr/lib/aarch64-linux-gnu/pkgconfig' exec pkg-config"
    echo "$root $suite $packages" >"$root/complete"
fi
echo "$root"
