#!/bin/sh
# Usage: run.sh [PART...]
#
# Builds and runs pgbaton for other systems, and with each version of PostgreSQL. Without arguments it
# runs all parts. It ends like run-check.sh, and the output of each step is in build/portable/logs.
# What this machine cannot get is a failure, because the install page says that it is tested.
set -u
cd "$(dirname "$0")/../.." || exit

MAKE=${MAKE:-make}
python=${PYTHON:-/usr/bin/python3}
logs=build/portable/logs
newest=19
known="arm64 arm64-unit arm64-deb rhel9 ubuntu22 debian13 $(seq -s ' ' -f 'pg%g' 13 $newest)"
unset MAKEFLAGS MFLAGS MODE OUT FOLDERS CC CFLAGS LDFLAGS
export LC_ALL=C.UTF-8

for part in "$@"; do
    case " $known " in
    *" $part "*) ;;
    *) echo "there is no part \"$part\"; PARTS may name: $known" >&2; exit 2 ;;
    esac
done

# shellcheck source=tests/steps.sh
. tests/steps.sh

# e2e STEP FILE VARIABLE=VALUE...
e2e() {
    e2e_step=$1 file=$2
    shift 2
    pytest_step "$e2e_step" 3600 env "$@" "$python" -m pytest -q -ra "tests/e2e/platforms/$file"
}

system() {
    step "$1-build" 3600 nice tests/portable/build.sh "$1"
    [ "$code" -ne 0 ] || e2e "$1-cluster" other_build.py "PGBATON_BUILD=$PWD/build/portable/$1/bin"
}

# Leaves the folder in `postgres`.
get_postgres() {
    run "get-pg$1" 1800 tests/get-postgres.sh "$1"
    postgres=$(tail -n 1 "$log")
    [ -x "$postgres/bin/initdb" ] || { count 0 1 0; return 1; }
}

version() {
    [ -n "${is_built:-}" ] || step build 1800 nice "$MAKE" --no-print-directory -j"$(nproc)" all
    is_built=yes
    get_postgres "$1" || return
    old=$postgres
    e2e "pg$1" each_version.py "PG=$old"
    if [ "$1" -lt $newest ] && get_postgres $(($1 + 1)); then
        e2e "pg$1-upgrade" next_version.py "PG=$old" "NEXT_MAJOR=$(($1 + 1))"
    fi
}

# shellcheck disable=SC2086 # A list of names, to be split.
[ $# -gt 0 ] || set -- $known
for part in "$@"; do
    case $part in
    arm64 | rhel9 | ubuntu22) system "$part" ;;
    arm64-unit) counted "$part" 3600 nice tests/portable/arm64-unit.sh ;;
    arm64-deb) step "$part" 3600 nice "$MAKE" --no-print-directory deb DEB_ARCH=arm64 ;;
    debian13) e2e "$part" debian13.py ;;
    pg*) version "${part#pg}" ;;
    esac
done
sum_up
