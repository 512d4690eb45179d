#!/bin/sh
# Usage: build-old.sh [--package | --release] [REVISION]
#
# Builds a release from the history of this clone, once, and prints where its daemon is. The other
# programs are beside it. Without REVISION it takes the last line of tests/releases/list.txt.
# With --package it makes the Debian package, and prints the folder of that.
# With --release the programs are optimised, for measurements.
#
# It fetches nothing. If the clone is too shallow, it prints no path and says so.
set -eu
cd "$(dirname "$0")/.."
unset MAKEFLAGS MFLAGS MODE OUT

suffix=
result=build/debug/pgbaton
if [ "${1:-}" = --package ]; then
    suffix=-package
    result=build/deb
    shift
elif [ "${1:-}" = --release ]; then
    suffix=-release
    result=build/release/pgbaton
    shift
fi
revision=${1:-$(tail -n 1 tests/releases/list.txt)}
old=$PWD/build/old/$revision$suffix

mkdir -p build/old
exec 9>"$old.lock" # Tests that run side by side may ask for the same release.
flock 9

if [ ! -e "$old/built" ]; then
    git rev-parse -q --verify "$revision^{commit}" >/dev/null || {
        echo "this clone has no revision $revision; \`git fetch --unshallow\` gets it" >&2
        exit 0
    }
    rm -rf "$old"
    mkdir "$old"
    # be2ee98 has a core dump of 83 MB, which no build needs.
    git archive "$revision" -- . ':(exclude)core' | tar -x -C "$old"
    if [ "$suffix" = -package ]; then
        "$old/debian/build.sh" '~old' >&2
    elif [ "$suffix" = -release ]; then
        make -C "$old" -j"$(nproc)" MODE=release CFLAGS=-w all >&2
    else
        # Drills set the clock of a node, which a static guard would not notice.
        # Nobody can mend a release for the warnings of a newer compiler.
        make -C "$old" -j"$(nproc)" CFLAGS='-O0 -g1 -w' GUARD_LDFLAGS_debug= all >&2
    fi
    touch "$old/built"
fi
echo "$old/$result"
