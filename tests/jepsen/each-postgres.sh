#!/bin/sh
# Usage: each-postgres.sh COMMAND...
#
# Runs a drill for HOURS with the PostgreSQL in PG. Without PG, it runs for half of that time with
# the usual version, and for the other half with the newest one that can be installed.
set -eu
cd "$(dirname "$0")/../.."

# Debian's pgBackRest refuses a PostgreSQL that is newer than itself.
drill() {
    folder=$1
    path=$PATH
    shift
    if ! PG=$folder PYTHONPATH=tests/e2e/lab /usr/bin/python3 -B -c \
        'import quick_start as q, repository as r; exit(not r.knows(int(q.major_version())))'; then
        path=$(tests/get-program.sh pgbackrest):$PATH || return
    fi
    echo "with $("$folder/bin/postgres" --version):"
    PG=$folder PATH=$path "$@"
}

if [ -n "${PG:-}" ]; then
    drill "$PG" "$@"
    exit
fi

newest=$(tests/get-postgres.sh 19)
[ -n "$newest" ] || newest=$(tests/get-postgres.sh 18)
if [ -z "$newest" ]; then
    echo "there is no newer PostgreSQL; specify one version with PG=FOLDER" >&2
    exit 1
fi
HOURS=$(awk "BEGIN { print $HOURS / 2 }")
status=0
drill "$(tests/find-postgres.sh)" "$@" || status=$?
drill "$newest" "$@" || status=$?
exit $status
