#!/bin/sh
# Usage: build-old.sh [REVISION]
#
# Builds an older version from the history of this clone, once, and prints where its daemon is:
# tests/e2e/test_upgrade.py has nodes of both versions in one cluster. It fetches
# nothing. If the clone is too shallow, it prints no path and says so.
set -eu
cd "$(dirname "$0")/.."
unset MAKEFLAGS MFLAGS MODE OUT # To `make drill`, MODE is that of the replication.

# A newer one may replace it, but it must build with the packages of today.
revision=${1:-07d2cf4}
old=$PWD/build/old/$revision
daemon=$old/build/debug/pgbaton

if [ ! -x "$daemon" ]; then
    git rev-parse -q --verify "$revision^{commit}" >/dev/null || {
        echo "this clone has no revision $revision; \`git fetch --unshallow\` gets it" >&2
        exit 0
    }
    rm -rf "$old"
    mkdir -p "$old"
    git archive "$revision" | tar -x -C "$old"
    # Drills set the clock of a node, which a static guard would not notice.
    make -C "$old" -j2 CFLAGS=-O0 GUARD_LDFLAGS_debug= build/debug/pgbaton-guard build/debug/pgbaton >&2
fi
echo "$daemon"
