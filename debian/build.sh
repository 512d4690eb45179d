#!/bin/sh
# Usage: build.sh [SUFFIX]
#
# Makes the Debian package of this tree in build/deb, and checks it with lintian. It works on a copy,
# because debhelper writes beside its sources. SUFFIX is added to the version: "~old" is a version below this one.
# With DEB_ARCH=arm64 the package is for arm64, also on a machine of another architecture.
set -eu
cd "$(dirname "$0")/.."
out=$PWD/build/deb
tree=$out/pgbaton

own=$(dpkg --print-architecture)
architecture=${DEB_ARCH:-$own}
foreign=
if [ "$architecture" != "$own" ] && [ "$architecture" != arm64 ]; then
    echo "DEB_ARCH must be arm64 or $own, not \"$architecture\"; build that package on a machine of that architecture" >&2
    exit 1
fi

rm -rf "$out"
mkdir -p "$tree"
tar -c --exclude=./build --exclude=./.git . | tar -x -C "$tree"
base/revision.sh >"$tree/base/revision.txt"
if [ "$architecture" != "$own" ]; then
    root=$(tests/portable/arm64-root.sh)
    foreign='--host-arch=arm64 --no-check-builddeps'
    export CC="$root/tools/cc" PKG_CONFIG="$root/tools/pkg-config" AR=aarch64-linux-gnu-ar
    export DEB_BUILD_OPTIONS="${DEB_BUILD_OPTIONS:-} nocheck"
    # The man pages have what the programs say of themselves.
    export HELP_FROM="$out/emulated"
    for program in pgbaton pgbaton-guard pgbatonctl; do
        tests/portable/emulate.sh "$HELP_FROM" "$tree/build/release/$program"
    done
    ln -s "$root" "$tree/debian/arm64-root" # dpkg-shlibdeps looks for libraries in debian/*.
fi
cd "$tree"
version=$(sed -n 's/^#define PRODUCT_VERSION "\(.*\)"/\1/p' base/name.h)
case $(dpkg-parsechangelog -S Version) in
"$version"-*) ;;
*) echo "debian/changelog does not begin with version $version of base/name.h" >&2; exit 1 ;;
esac
sed -i "1s/)/${1:-})/" debian/changelog
# shellcheck disable=SC2086 # Options, to be split.
dpkg-buildpackage $foreign --build=binary --no-sign --jobs=auto
lack=$(docs/site/tools.sh) || echo "The package has the manual as Markdown and no site, because $lack." >&2
cd "$out"
rm -rf "$tree" emulated

# Each version of lintian has warnings of its own, and some are false. We know those of Debian.
fatal=error
! dpkg-vendor --is Debian || fatal=error,warning
# The distribution in the changelog matters only to an upload, and Ubuntu knows no "unstable".
lintian --fail-on $fatal --suppress-tags bad-distribution-in-changes-file ./*.changes
