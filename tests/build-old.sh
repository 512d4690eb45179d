#!/bin/sh
# Usage: build-old.sh [--package | --release] [REVISION]
#
# Builds a release from the history of this clone, once, and prints where its daemon is. The other
# programs are beside it. Without REVISION it takes the last line of tests/releases/list.txt.
# With --package it makes the Debian package, and prints the folder of that.
# With --release the programs are optimised, for measurements.
#
# All clones of a user share the programs of the plain build, in ~/.cache/pgbaton or CHECK_CACHE.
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

programs='pgbaton pgbaton-guard pgbatonctl'

# The programs are copied, because the user postgres may not be able to enter the cache.
take_from() {
    [ -d "$1" ] || return
    mkdir -p "$old/build/debug"
    for program in $programs; do
        install -m 755 "$1/$program" "$old/build/debug" || return
    done
    "$old/$result" --version >/dev/null # A library may have been replaced meanwhile.
}

# Another clone may store the same entry at the same time, and sees it whole or not at all.
store_in() {
    mkdir -p "${1%/*}" && partial=$(mktemp -d "$1.XXXXXX") || return
    # shellcheck disable=SC2086 # Three names, to be split.
    (cd "$old/build/debug" && cp $programs "$partial") && mv -T "$partial" "$1" && return
    rm -rf "$partial"
    [ -d "$1" ]
}

build_or_take() {
    # Drills set the clock of a node, which a static guard would not notice.
    # Nobody can fix a release for the warnings of a newer compiler.
    set -- CFLAGS='-O0 -g1 -w' GUARD_LDFLAGS_debug=
    key=$({ echo "$@" && uname -m && cat /etc/os-release && ${CC:-cc} --version; } | cksum)
    cache=${CHECK_CACHE:-${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/pgbaton}
    entry=$cache/releases/$(git rev-parse "$revision^{commit}")-${key%% *}
    take_from "$entry" && return
    rm -rf "$old/build"
    rm -rf "$entry" || true
    # No other build can use these objects, so ccache would only cost time.
    CCACHE_DISABLE=1 make -C "$old" -j"$(nproc)" "$@" all
    store_in "$entry" || echo "the programs of $revision are not kept in $cache"
}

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
        build_or_take >&2
    fi
    touch "$old/built"
fi
echo "$old/$result"
