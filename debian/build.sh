#!/bin/sh
# Usage: build.sh [SUFFIX]
#
# Makes the Debian package of this tree in build/deb, and checks it with lintian. It works on a copy,
# because debhelper writes beside its sources. SUFFIX is added to the version: "~old" is a version below this one.
set -eu
cd "$(dirname "$0")/.."
out=$PWD/build/deb
tree=$out/pgbaton

rm -rf "$out"
mkdir -p "$tree"
tar -c --exclude=./build --exclude=./.git . | tar -x -C "$tree"
base/revision.sh >"$tree/base/revision.txt"
cd "$tree"
version=$(sed -n 's/^#define PRODUCT_VERSION "\(.*\)"/\1/p' base/name.h)
case $(dpkg-parsechangelog -S Version) in
"$version"-*) ;;
*) echo "debian/changelog does not begin with version $version of base/name.h" >&2; exit 1 ;;
esac
sed -i "1s/)/${1:-})/" debian/changelog
dpkg-buildpackage --build=binary --no-sign --jobs=auto
cd "$out"
rm -rf "$tree"
lintian --fail-on error,warning ./*.changes
