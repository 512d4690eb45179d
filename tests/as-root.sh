#!/bin/sh
# Usage: as-root.sh COMMAND...
#
# Runs a command as tests with real servers need it: as root, with sbin in PATH, and at the top of a
# tree that the user postgres can enter. Another user becomes root through sudo. What the command
# makes in the tree and in the cache belongs to the owners of these folders afterwards.
set -eu
cd "$(dirname "$0")/.."
view=/var/cache/pgbaton-tree

# A home folder may be closed to postgres. The command then sees the tree at another place, in a
# mount namespace of its own. Each entry is mounted by itself, because the top may be closed too.
enter_view() {
    mkdir -p "$view"
    mount -t tmpfs -o mode=755 tmpfs "$view"
    for entry in * .[!.]*; do
        [ -e "$entry" ] || continue
        if [ -d "$entry" ]; then mkdir "$view/$entry"; else touch "$view/$entry"; fi
        mount --rbind "$PWD/$entry" "$view/$entry"
    done
    tree=$(pwd -P)
    case ${PGBATON_BUILD:-} in "$tree"/*) PGBATON_BUILD=$view${PGBATON_BUILD#"$tree"} ;; esac
    cd "$view"
}

# A file with several names may belong to root's own cache of conda packages.
give_back() {
    for folder in . "$CHECK_CACHE"; do
        [ "$(stat -L -c %u "$folder")" -eq 0 ] ||
            find -H "$folder" -user 0 -newerct "@$begun" \( -type d -o -links 1 \) \
                -exec chown --no-dereference --reference="$folder" {} +
    done
}

if [ "$1" = --in-view ]; then
    shift
    enter_view
    exec "$@"
fi

export CHECK_CACHE="${CHECK_CACHE:-${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/pgbaton}"
begun=$(($(date +%s) - 1))
umask 022
mkdir -p build "$CHECK_CACHE"
if [ "$(id -u)" -ne 0 ]; then
    command -v sudo >/dev/null || {
        echo 'tests with real servers need root, and there is no sudo; "make quick" needs neither' >&2
        exit 1
    }
    echo 'sudo is needed: the tests make network namespaces and loop devices'
    exec sudo --preserve-env --set-home env -u XDG_CACHE_HOME -u XDG_CONFIG_HOME -u XDG_RUNTIME_DIR \
        "PATH=$PATH" tests/as-root.sh "$@"
fi

export PATH="$PATH:/usr/sbin:/sbin"
trap give_back EXIT
trap 'exit 130' INT TERM HUP
chmod a+rx build
if setpriv --reuid=nobody --regid=nogroup --clear-groups /usr/bin/test -x "$(pwd -P)/build"; then
    "$@"
else
    unshare --mount --propagation slave tests/as-root.sh --in-view "$@"
fi
